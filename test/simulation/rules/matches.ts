import { indexInBlock } from "../../../server/devnet/simulated/faults/numbering.ts"
import type { Member } from "../receivers.ts"
import { ROUTED_ALERTS } from "../routing/setup.ts"
import { describe } from "./expected.ts"
import { functionMonitors } from "./function-monitors.ts"
import { RULE_MONITORS } from "./monitors.ts"
import { MORE_RULES } from "./more-rules.ts"

const BY_ID = new Map(
  [...RULE_MONITORS, ...MORE_RULES, ...functionMonitors(() => NaN), ...ROUTED_ALERTS].map((monitor) => [
    monitor.id,
    monitor,
  ]),
)

export const isRuleMonitor = (id: string): boolean => BY_ID.has(id)

const textOf = (event: any): string => {
  const { kind, from, to, args, reads, transaction } = event
  switch (kind) {
    case "native_transfer":
      return `${from} pays ${event.value} to ${to} in ${transaction?.hash ?? null}${reads === undefined ? "" : ` reads ${reads.code} ${reads.nonce}`}`
    case "transaction":
      return `${from} pays ${event.value} to ${to ?? event.creates} in ${transaction.hash}`
    case "call":
      return `${from} withdraws ${args.amount} from ${to} in ${transaction.hash}`
    case "state":
      return event.key
        ? `${event.key} has ${reads.x}`
        : `${reads.x} after ${event.previous?.reads.x} of ${event.previous?.block.hash}`
    case "absence":
      return "absence"
    default:
      return `log ${indexInBlock(event.log.index)} of ${args.value}${reads === undefined ? "" : ` reads ${reads.x}`}`
  }
}

/** The secondary of an event that is no log. A block has at most one withdrawal. */
const secondaryOf = ({ kind, transaction }: any): number => {
  if (kind === "absence") return 2 ** 31 - 1
  if (kind === "state") return 2 ** 30
  return transaction === null ? 2 ** 29 : 1 + transaction.index
}

/** Reads a match of one of these monitors. Its `key` holds everything that the oracle predicts. */
export const readRuleMatch = ({ id, monitor, event, alert, sum, count }: any): Member => {
  const logIndex = event.log?.index ?? secondaryOf(event) - 2 ** 20
  return {
    id,
    key: describe({ block: event.block, text: textOf(event) }, { ...alert, sum, count }),
    monitor,
    block: event.block.number,
    hash: event.block.hash,
    index: event.log === undefined ? logIndex : indexInBlock(logIndex),
    logIndex,
    value: "",
    alert,
    // The reminder of an edge repeats an old event too.
    followsChange:
      alert?.reason !== undefined ||
      (alert?.reminder !== undefined && event.kind !== "absence") ||
      BY_ID.get(monitor)!.isReadAgain === true,
  }
}
