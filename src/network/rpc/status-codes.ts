/** Numbers of gRPC's status codes. */
import type { StatusName } from '../../runtime/base/index.ts';

export const statusCodes: Readonly<Record<StatusName, number>> = {
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
};

const names = new Map(
  Object.entries(statusCodes).map(([name, code]) => [code, name as StatusName]),
);

/** `OK` for 0; an unknown number counts as UNKNOWN, as gRPC says. */
export function statusNameOf(code: number): StatusName | 'OK' {
  return code === 0 ? 'OK' : (names.get(code) ?? 'UNKNOWN');
}
