/** Reads a 64-bit Mach-O file. Names and offsets are those of Apple's <mach-o/loader.h> and <mach-o/nlist.h>. */

const MH_MAGIC_64 = 0xfeedfacf;
const headerBytes = 32;
const machines = { 16777223: 'x86_64', 16777228: 'aarch64' };

const LC_SYMTAB = 0x2;
const LC_SEGMENT_64 = 0x19;
const LC_UUID = 0x1b;
const LC_CODE_SIGNATURE = 0x1d;
const LC_BUILD_VERSION = 0x32;
/** LC_LOAD_DYLIB, and its lazy, weak, re-exporting and upward forms. */
const libraryCommands = [0xc, 0x20, 0x80000018, 0x8000001f, 0x80000023];

const N_STAB = 0xe0;
const N_TYPE = 0x0e;
const N_EXT = 0x01;

function stringAt(bytes, at) {
  return bytes.toString('latin1', at, bytes.indexOf(0, at));
}

/** Each load command, as a view that begins with its type. */
function loadCommands(bytes) {
  const commands = [];
  for (let at = headerBytes; commands.length < bytes.readUInt32LE(16);) {
    const length = bytes.readUInt32LE(at + 4);
    if (length < 8) throw new RangeError('a load command has no length');
    commands.push(bytes.subarray(at, at + length));
    at += length;
  }
  return commands;
}

function readSegment(command) {
  const sections = Array.from({ length: command.readUInt32LE(64) }, (_, index) => {
    return command.readUInt32LE(72 + 80 * index + 48);
  });
  return {
    name: stringAt(command, 8),
    offset: Number(command.readBigUInt64LE(40)),
    bytes: Number(command.readBigUInt64LE(48)),
    flags: command.readUInt32LE(68),
    // A section of zeros is not in the file, and has the offset 0.
    sectionOffsets: sections.filter((offset) => offset > 0),
  };
}

function readExternalSymbols(bytes, command) {
  const [table, count, strings] = [8, 12, 16].map((at) => command.readUInt32LE(at));
  const symbols = [];
  for (let at = table; at < table + 16 * count; at += 16) {
    const type = bytes.readUInt8(at + 4);
    if ((type & N_STAB) !== 0 || (type & N_EXT) === 0) continue;
    const name = stringAt(bytes, strings + bytes.readUInt32LE(at));
    symbols.push({ name, isDefined: (type & N_TYPE) !== 0 });
  }
  return symbols;
}

/** Throws a RangeError if the bytes are no such file, or only a part of one. */
export function readMachO(bytes) {
  if (bytes.readUInt32LE(0) !== MH_MAGIC_64) throw new RangeError('its magic number is wrong');
  const commands = loadCommands(bytes);
  const ofType = (...types) => commands.filter((one) => types.includes(one.readUInt32LE(0)));
  const segments = ofType(LC_SEGMENT_64).map(readSegment);
  if (segments.some((segment) => segment.offset + segment.bytes > bytes.length)) {
    throw new RangeError('it ends within a segment');
  }
  const symbols = ofType(LC_SYMTAB).flatMap((command) => readExternalSymbols(bytes, command));
  const [build] = ofType(LC_BUILD_VERSION);
  const [signature] = ofType(LC_CODE_SIGNATURE);
  const firstSection = Math.min(...segments.flatMap(({ sectionOffsets }) => sectionOffsets));
  return {
    machine: machines[bytes.readUInt32LE(4)],
    oldestSystem: build && `${build.readUInt16LE(14)}.${build.readUInt8(13)}`,
    hasUuid: ofType(LC_UUID).length > 0,
    freeHeaderBytes: firstSection - headerBytes - bytes.readUInt32LE(20),
    segments,
    libraries: ofType(...libraryCommands).map((one) => stringAt(one, one.readUInt32LE(8))),
    imports: symbols.filter(({ isDefined }) => !isDefined).map(({ name }) => name),
    exports: symbols.filter(({ isDefined }) => isDefined).map(({ name }) => name),
    signature: signature && {
      offset: signature.readUInt32LE(8),
      bytes: signature.readUInt32LE(12),
    },
  };
}
