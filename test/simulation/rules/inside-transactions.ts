import { TRANSFER, TRANSFER_TOPIC } from "../../../server/devnet/simulated/transfer.ts"
import { TOKENS, transfersOf } from "../setup.ts"
import { payments, tokenTransfers, withdrawCalls } from "./events.ts"
import { matching } from "./expected.ts"
import type { RuleMonitor } from "./monitors.ts"
import { CONTRACTS } from "./traffic.ts"

const logs = { moved: { event: TRANSFER } }

/** Monitors with `logs` and inner calls. */
export const INSIDE_TRANSACTIONS: ReadonlyArray<RuleMonitor> = [
  {
    id: "alone",
    selector: { ...transfersOf(TOKENS.other), logs },
    predicate: "args.value > 500 && size(logs.moved) == 0",
    // A transaction has at most one log.
    expected: (chain) => matching(tokenTransfers(chain, TOKENS.other), ({ value }) => value > 500),
  },
  {
    id: "unbacked",
    selector: { kind: "call", depth: "any", address: CONTRACTS, function: "function withdraw(uint256 amount)", logs },
    predicate: "!logs.moved.exists(l, l.args.value > 300)",
    expected(chain) {
      const isBacked = ({ block, index }: ReturnType<typeof withdrawCalls>[number]) => {
        const log = block.logs[index]
        return log?.topics.length === 3 && log.topics[0] === TRANSFER_TOPIC && BigInt(log.data) > 300
      }
      return matching(withdrawCalls(chain), (call) => CONTRACTS.includes(call.to) && !isBacked(call))
    },
  },
  {
    id: "takes-part",
    selector: { kind: "transaction", depth: "any", involves: CONTRACTS[0], min_value: "200" },
    predicate: "status == 'success' && from != (has(to) ? to : creates)",
    expected: (chain) =>
      matching(
        payments(chain),
        ({ from, to, value }) => from !== null && value >= 200 && [from, to].includes(CONTRACTS[0]!),
      ),
  },
]
