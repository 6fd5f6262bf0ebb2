import { addressOf } from "../../../server/devnet/simulated/transfer.ts"
import type { ChainView, SimulatedBlock } from "../../../server/devnet/simulated/view.ts"
import { TOKENS, transfersOf } from "../setup.ts"
import { balanceAt, everyBlocks, everySeconds, tokenTransfers } from "./events.ts"
import { folded, matching } from "./expected.ts"
import { type RuleMonitor, samples, supplyOf, VAULT } from "./monitors.ts"
import { OTHER, otherValueAt } from "./other-network.ts"
import { ownersAt } from "./traffic.ts"

export const readsOther = ({ reads = {} }: RuleMonitor["selector"]): boolean =>
  Object.values(reads as object).some((read) => "network" in read)

const otherBalance = (block: SimulatedBlock, address: string) => otherValueAt(block, "balance", address)

const BALANCE = { x: { network: OTHER, balance: VAULT } }

/** The transfers of a token, each with the supply of its twin on the other network. */
const BRIDGED = { ...transfersOf(TOKENS.gated), reads: { x: { ...supplyOf("$address").x, network: OTHER } } }

const bridged = (chain: ChainView) =>
  tokenTransfers(chain, TOKENS.gated).map((it) => {
    const x = otherValueAt(it.block, "call", addressOf(TOKENS.gated))
    return { ...it, x, text: `${it.text} reads ${x}` }
  })

/** Monitors that read another network. All their events and samples are deferred, so their matches are late. */
export const OTHER_READS: ReadonlyArray<RuleMonitor> = [
  {
    id: "bridged",
    selector: BRIDGED,
    predicate: "args.value > 200 && (!has(reads.x) || args.value > 10 * reads.x)",
    expected: (chain) => matching(bridged(chain), ({ value, x }) => value > 200 && (x === null || value > 10n * x)),
  },
  {
    id: "bridged-total",
    selector: BRIDGED,
    predicate: "has(reads.x)",
    gate: { type: "sum", of: "reads.x", above: "120", window: "3m", by: "args.to" },
    expected(chain) {
      const hits = bridged(chain).map((it) => ({ ...it, key: it.to, holds: it.x !== null, amount: it.x ?? 0n }))
      return folded(chain, this.gate!, hits)
    },
  },
  {
    id: "still-bridged",
    selector: BRIDGED,
    predicate: "has(reads.x) && reads.x > 40",
    gate: { type: "edge", by: "args.from", repeat: "1m" },
    expected(chain) {
      const seen = bridged(chain).map((it) => ({ ...it, key: it.from, holds: (it.x ?? 0) > 40 }))
      return folded(chain, { type: "edge", by: null, repeatMs: 60_000 }, seen)
    },
  },
  {
    id: "still-unbacked",
    selector: { kind: "state", every: 4, reads: { ...BALANCE, locked: { balance: VAULT } } },
    predicate: "has(reads.x) && reads.locked < reads.x + 20",
    gate: { type: "edge", by: null, repeat: "1m" },
    expected(chain) {
      const seen = samples(everyBlocks(chain, 4), otherBalance).map(({ x, ...it }) => ({
        ...it,
        key: "",
        holds: x !== null && balanceAt(it.block, VAULT) < x + 20n,
      }))
      return folded(chain, { type: "edge", by: null, repeatMs: 60_000 }, seen)
    },
  },
  {
    id: "fell-elsewhere",
    selector: { kind: "state", every: "120s", ago: "200s", reads: BALANCE },
    predicate: "has(previous.reads.x) && reads.x < previous.reads.x",
    expected: (chain) =>
      matching(samples(everySeconds(chain, 120), otherBalance, 200), ({ x, previous }) => x! < (previous ?? 0n)),
  },
  {
    id: "owner-rich-elsewhere",
    selector: {
      kind: "state",
      every: 12,
      each: { address: VAULT, function: "function getOwners() view returns (address[])" },
      reads: { x: { network: OTHER, balance: "$key" } },
    },
    predicate: "reads.x > 50",
    expected: (chain) =>
      matching(
        everyBlocks(chain, 12).flatMap((block) =>
          (ownersAt(block) ?? []).map((key) => {
            const x = otherBalance(block, key)!
            return { block, x, text: `${key} has ${x}` }
          }),
        ),
        ({ x }) => x > 50,
      ),
  },
]
