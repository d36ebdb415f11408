# Location and lint rules of the protobuf sources.
version: v2
modules:
  - path: proto
lint:
  use:
    - STANDARD
  except:
    - RPC_REQUEST_STANDARD_NAME # the three streams carry the same messages
    - RPC_RESPONSE_STANDARD_NAME
    - RPC_REQUEST_RESPONSE_UNIQUE
    - ENUM_VALUE_PREFIX # nested enums are already prefixed by their message
    - ENUM_ZERO_VALUE_SUFFIX # the zero values match the Go types
    - SERVICE_SUFFIX
breaking:
  use:
    - WIRE
