# seeds/networks/eth.yaml
id: eth
module: evm-rpc
config:
  chain_id: 1
  urls: [env:ETH_RPC_URL, env:ETH_RPC_URL_2, env:ETH_RPC_URL_3]
  confirmations: finalized
  audit: receipts
  abi_services: false # or {}, to look up the ABIs of watched contracts at Sourcify
