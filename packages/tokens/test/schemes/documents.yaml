---
- token: 101
  writer: 127.0.0.1:7001
  readers: [127.0.0.1:7002]
---
token: 102
writer: 127.0.0.1:7003
readers: [127.0.0.1:7004]
---
