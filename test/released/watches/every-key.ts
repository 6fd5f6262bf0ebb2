import { RECIPIENT, SENDER, TOKEN } from "../chain.ts"
import { SOLANA_ADDRESS } from "../on-call/resources.ts"

const owner = {
  address: TOKEN,
  function: "function owner() view returns (address)",
  announced_by: "event OwnershipTransferred(address indexed from, address indexed to)",
}
const supply = { address: TOKEN, function: "function totalSupply() view returns (uint256)" }
const windows = { window: "1h", long_window: "24h" }

const monitors = [
  {
    selector: {
      kind: "state",
      ...windows,
      reads: { coin: { balance: SENDER }, supply: { ...supply, optional: true } },
    },
    predicate: "highest.coin.fall > 0",
    gate: { type: "edge", critical_when: "peaks.coin.exists(p, p.fall * 2 >= p.value)", incident: SENDER },
  },
  { selector: { kind: "state", reads: { owner } } },
  { selector: { kind: "state", include: ["minted"], reads: { supply } } },
  { network: "sol", selector: { kind: "funds", owner: SOLANA_ADDRESS, ...windows } },
].map((monitor, i) => Object.assign({ id: `watches-${i}`, network: "alerts" }, monitor))

/** Seed files with the keys that 0.5.0 added. */
export const watchSeeds = {
  "networks/alerts.json": {
    id: "alerts",
    module: "evm-rpc",
    config: { chain_id: 31_337, url: "env:URL", abi_services: false, head_first: true, trust_logs: true },
  },
  "monitors/watches.json": monitors,
  "watches/ours.json": {
    id: "ours",
    presets: { "safe-executed": false, "failed-calls": true },
    addresses: [
      {
        network: "alerts",
        address: SENDER,
        name: "Treasury",
        presets: { "funds-leaving": { percent: 70, window: "2h", tokens: [TOKEN], trusted: [RECIPIENT] } },
      },
    ],
  },
  "routes/critical-faults.json": {
    id: "critical-faults",
    match: {},
    sinks: ["mentions"],
    faults: true,
    fault_severity: ["critical"],
  },
  "silences/planned.json": {
    id: "planned",
    match: { watches: ["ours"], addresses: [SENDER] },
    from: "2089-01-01T00:00:00Z",
    until: "2090-01-01T00:00:00Z",
    comment: "Planned",
  },
}
