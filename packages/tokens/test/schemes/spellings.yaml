- id: 101
  writer: 127.0.0.1:7001
  reader: 127.0.0.1:7002
- token_id: 102
  writer: 127.0.0.1:7001
  reader: [127.0.0.1:7002, 127.0.0.1:7003]
- readers: []
  token: 103
  writer: '[::1]:7001'
