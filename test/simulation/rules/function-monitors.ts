import type { ChainView, SimulatedBlock } from "../../../server/devnet/simulated/view.ts"
import { TOKENS, transfersOf } from "../setup.ts"
import { everyBlocks, tokenTransfers } from "./events.ts"
import { folded, matching } from "./expected.ts"
import { type RuleMonitor, samples, VAULT } from "./monitors.ts"

const reading = (account: string) => ({ x: { plugin: "quote", args: [account] } })

const TRANSFERS = { ...transfersOf(TOKENS.gated), reads: reading("$args.from") }

/**
 * Monitors that read the function `quote`. The first two report every value, and the others must agree with them.
 *
 * @param valueAt gives the value that was delivered first for a block and an account
 */
export const functionMonitors = (
  valueAt: (block: SimulatedBlock, account: string) => number,
): ReadonlyArray<RuleMonitor> => {
  const transfers = (chain: ChainView) =>
    tokenTransfers(chain, TOKENS.gated).map((it) => {
      const x = valueAt(it.block, it.from)
      return { ...it, x, text: `${it.text} reads ${x}` }
    })
  return [
    { id: "quoted", selector: TRANSFERS, expected: (chain) => matching(transfers(chain), () => true) },
    {
      id: "quoted-vault",
      selector: { kind: "state", every: 3, reads: reading(VAULT) },
      expected: (chain) => matching(samples(everyBlocks(chain, 3), valueAt), () => true),
    },
    {
      id: "quoted-even",
      selector: TRANSFERS,
      predicate: "args.value > 200 && reads.x % 2 == 0",
      expected: (chain) => matching(transfers(chain), ({ value, x }) => value > 200 && x % 2 === 0),
    },
    {
      id: "quoted-odd",
      selector: { kind: "state", every: 6, reads: reading(VAULT) },
      predicate: "reads.x % 2 == 1",
      gate: { type: "edge", by: null },
      expected(chain) {
        const seen = samples(everyBlocks(chain, 6), valueAt).map((it) => ({ ...it, key: "", holds: it.x % 2 === 1 }))
        return folded(chain, this.gate!, seen)
      },
    },
    {
      id: "quoted-silent",
      selector: TRANSFERS,
      predicate: "reads.x % 2 == 0",
      gate: { type: "absence", window: "30s", by: null },
      expected(chain) {
        const seen = transfers(chain).map((it) => ({ ...it, key: "", holds: it.x % 2 === 0 }))
        return folded(chain, this.gate!, seen, [""])
      },
    },
  ]
}
