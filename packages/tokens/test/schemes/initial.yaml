- token: 101
  writer: 127.0.0.1:7001
  readers: [127.0.0.1:7002]
  name: abc
  domain: [1, 5, 25]
- token: 102
  writer: 127.0.0.1:7001
  readers: [127.0.0.1:7002]
  name: ''
  domain:
    - 0
    - 0
    - 18446744073709551615
