# my-seeds/watches/protocol.yaml
id: protocol
presets:
  safe-executed: false
addresses:
  - network: local
    address: "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
    name: Hot wallet
  - network: local
    address: "0x5FbDB2315678afecb367f032d93F642f64180aa3"
    name: Vault
    presets:
      funds-leaving: { percent: 10 }
  - network: local
    address: "0xCf7Ed3AccA5a467e9e704C703E8D87F634fB0Fc9"
    name: Treasury
