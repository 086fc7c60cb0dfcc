# https://buf.build/docs/configuration/v2/buf-gen-yaml; run by tools/build/codegen.mjs, from this folder.
version: v2
clean: true
inputs:
  - directory: .
  - directory: ../node_modules/grpc-health-check/proto
plugins:
  # Node runs the plugin directly. On Windows, its entry in node_modules/.bin would pass its input through cmd.exe.
  - local: [node, ../node_modules/ts-proto/protoc-gen-ts_proto]
    out: ../packages/rpc/src/gen
    # By default, buf starts the plugin again for each folder.
    strategy: all
    opt:
      - env=node
      - outputServices=grpc-js
      # A generated client would load grpc-js with every message. Calls go through `Connection`.
      - outputClientImpl=false
      - esModuleInterop=true
      - importSuffix=.js
      - forceLong=bigint
      # 64-bit fields marked JS_NUMBER are numbers; decoding throws above 2^53-1.
      - useJsTypeOverride=true
      - oneof=unions-value
      - useExactTypes=false
      - snakeToCamel=true
      - removeEnumPrefix=true
      - outputIndex=false
