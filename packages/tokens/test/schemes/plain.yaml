# Two tokens with replica sets of their own; the writer of 102 is a reader too.
- token: 101
  writer: 127.0.0.1:7001
  readers: [127.0.0.1:7002, 127.0.0.1:7010]
- token: 102
  writer: 127.0.0.1:7002
  readers:
    - 127.0.0.1:7002
    - 127.0.0.1:7003
