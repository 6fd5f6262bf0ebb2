# The server inspects each address and derives its monitors. It asks no service for the ABIs of a local chain.
# The token GOLD is left for you to watch, with the command that the demo prints.
id: demo
addresses:
  # `blockwatcher devnet-theft` robs the reserve. A single key owns it.
  - { network: devnet, name: Devnet Reserve, address: "0x7ef8E99980Da5bcEDcF7C10f41E55f759F6A174B" }
  - { network: devnet, name: Devnet Dollar, address: "0x5FbDB2315678afecb367f032d93F642f64180aa3" }
  - { network: devnet, name: Gold Feed, address: "0xc039b3B46814D8388e5205D37Dd0D154D806F1f4" }
  # A timelock owns the vault. The vault loses 2 % every two minutes, which the default limit would report each time.
  - network: devnet
    name: Gold Vault
    address: "0xcA8b49076D1A8039599e24979abf819af784c27a"
    presets: { share-price-fell: { percent: 10 } }
