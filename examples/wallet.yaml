# The bank under wallet.mjs. A ledger never makes money, so all that will ever be deposited begins in the treasury.
cluster: wallet
servers:
  - { id: S1, address: '127.0.0.1:7001' }
  - { id: S2, address: '127.0.0.1:7002' }
  - { id: S3, address: '127.0.0.1:7003' }
ledger:
  initial: 0
  accounts:
    - { id: treasury, home: S1, initial: 1000000000000000 }
    - { id: clearing, home: S2 }
    - { id: fees, home: S2 }
    - { id: escrow, home: S3 }
