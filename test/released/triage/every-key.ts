import { RECIPIENT, SENDER, TOKEN, TOTAL_ASSETS, TRANSFER } from "../chain.ts"
import { CONFIGS, SOLANA_ADDRESS } from "../on-call/resources.ts"
import { COLD_ADDRESS } from "./resources.ts"

const logs = { paid: { address: "$address", event: TRANSFER } }
const reads = {
  before: { address: TOKEN, function: TOTAL_ASSETS, blocks_ago: 1, decimals: 6, unit: "GOLD", optional: true },
  size: { code: SENDER },
  sent: { nonce: SENDER },
  delegate: { delegate: SENDER },
}
const funds = { owner: SOLANA_ADDRESS, mint: SOLANA_ADDRESS, account: [], window: "1h", trusted: [SOLANA_ADDRESS] }

const monitors = [
  { network: "btc", selector: { kind: "spend", from: COLD_ADDRESS } },
  { network: "btc", selector: { kind: "output", to: COLD_ADDRESS, include: ["op_return"] } },
  { network: "sol", selector: { kind: "funds", ...funds } },
  { network: "sol", selector: { kind: "native_balance", address: SOLANA_ADDRESS, include: ["signers", "changes"] } },
  { selector: { kind: "event", address: TOKEN, event: TRANSFER, logs, reads, include: ["gas", "calls"] } },
  { selector: { kind: "transaction", involves: SENDER, depth: "any", reads } },
  { selector: { kind: "state", ago: "1h", reads: { coin: { balance: SENDER } } } },
  {
    selector: {
      kind: "state",
      window: "1h",
      include: ["transaction"],
      reads: { coin: { balance: SENDER, trusted: [RECIPIENT] } },
    },
    predicate: "highest.coin.fall > 0",
    gate: { type: "edge", repeat_when: "reads.coin == 0" },
  },
].map((monitor, i) => Object.assign({ id: `triage-${i}`, network: "named" }, monitor))

const sinks = (url: string) => {
  const oauth2 = { token_url: url, client_id: "app", client_secret: "secret", refresh_token: "grant", scope: "mail" }
  const mail = { url: `smtp://${new URL(url).host}`, from: "watcher@example.com", to: ["team@example.com"] }
  const mention = { critical: "<!channel>", warning: ["<@U012AB3CD>"], info: null }
  return [
    { id: "mentions", module: "slack", config: { ...CONFIGS.slack, api_url: url, mention } },
    { id: "oauth", module: "email", config: { ...mail, oauth2 } },
  ]
}

/** Seed files with the keys that 0.4.0 added. */
export const triageSeeds = (url: string) => ({
  "networks/signet.json": { id: "signet", module: "bitcoin-rpc", config: { url: "env:URL", chain: "bitcoin-signet" } },
  "monitors/triage.json": monitors,
  "sinks/triage.json": sinks(url),
  "routes/faults.json": { id: "faults", match: {}, sinks: ["mentions"], faults: true },
  "silences/keyed.json": [
    { id: "keyed", match: { monitors: ["triage-7"], keys: [SENDER] }, until: "2090-01-01T00:00:00Z", comment: "Known" },
    { id: "works", match: { networks: ["named"] }, faults: true, until: "2090-01-01T00:00:00Z", comment: "Planned" },
  ],
})
