version: v2
clean: true
plugins:
  - local: [node, node_modules/ts-proto/protoc-gen-ts_proto]
    out: src/network/rpc/generated
    strategy: all
    opt:
      - env=node
      - enumsAsLiterals=true
      - esModuleInterop=true
      - importSuffix=.ts
      - oneof=unions-value
      - outputJsonMethods=false
      - outputPartialMethods=false
      - outputServices=generic-definitions
      - useOptionals=none
      - annotateFilesWithVersion=false
