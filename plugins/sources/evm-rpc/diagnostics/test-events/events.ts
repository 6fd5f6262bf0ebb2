import type { Fields, Problem, TestEvent, TestEvents } from "../../../../../core/plugin/index.ts"
import { placeOf, withChoices } from "../../../../shared/test-events.ts"
import type { DetailedSelector } from "../../selectors/details.ts"
import { readSelector, type Selector, type Watched } from "../../selectors/selector.ts"
import { Frame } from "../../reading/traces/parsing/frames.ts"
import { logDefaults, logMiss, otherLogDefaults } from "./logs.ts"
import { type OfChain, testPayment } from "./payments.ts"
import { comparisonsOf, sampleDefaults, sampleMiss } from "./samples.ts"
import { callDefaults, callMiss, paymentDefaults, paymentMiss, someAddress } from "./transactions.ts"

type Event = TestEvent<unknown, Selector>

const watchedIn = ({ interest }: Event) => readSelector(interest.selector) as Watched

const logsIn = ({ logs = {} }: DetailedSelector) => logs

const zeros = (names: string) => Object.fromEntries(names.split(" ").map((name) => [name, 0]))

const BLOCK = { miner: someAddress("miner"), ...zeros("transactions gas_used gas_limit base_fee_per_gas") }

const TRANSACTION = {
  from: someAddress("from"),
  input: "0x",
  status: "success",
  ...zeros("value nonce gas gas_used gas_limit gas_price effective_gas_price max_fee_per_gas max_priority_fee_per_gas"),
}

const STATUSES = ["success", "reverted"]

const CHOICES = {
  via: ["transaction", "withdrawal", ...Frame.fields.via.literals],
  status: STATUSES,
  "transaction.status": STATUSES,
}

const defaultsOfKind = (watched: Watched, event: Event, problems: Array<Problem>): Fields => {
  switch (watched.kind) {
    case "event":
      return logDefaults(watched, event.written, problems)
    case "call":
      return callDefaults(watched, event.written, problems)
    case "state":
      return sampleDefaults(watched, event)
    case "block":
      return {}
    default:
      return paymentDefaults(watched, event)
  }
}

/**
 * Builds and checks the events of a monitor's tests. It also serves `evm-mempool`, whose events have a part of these
 * fields.
 */
export const testEvents: TestEvents<OfChain, Selector> = {
  defaults: (event) => {
    const watched = watchedIn(event)
    const { written, interest, index } = event
    const { kind } = watched
    const { block, transaction } = placeOf(event, (bytes) => `0x${bytes.toString("hex")}`)
    const factory = "factory" in watched ? watched.factory?.addresses[0] : undefined
    const problems: Array<Problem> = []
    const fields = {
      kind,
      block: { ...BLOCK, ...block },
      // The cause of a sample is unknown, unless the test gives it.
      transaction: kind === "state" && written["transaction"] === undefined ? null : { ...TRANSACTION, ...transaction },
      log: { index },
      calls: [],
      logs: otherLogDefaults(logsIn(interest.selector), written["logs"], {}, problems),
      ...(factory && { factory: { address: factory } }),
      ...defaultsOfKind(watched, event, problems),
    }
    return problems.length > 0 ? { problems } : withChoices(event, { ...CHOICES, kind: [kind] }, fields)
  },

  derive: (fields, event) => {
    const watched = watchedIn(event)
    if (watched.kind === "state") return comparisonsOf(watched, fields, event)
    const logs = otherLogDefaults(logsIn(event.interest.selector), event.written["logs"], fields, [])
    const pays = "payment" in fields && (watched.kind === "event" || watched.kind === "native_transfer")
    const payment = pays ? testPayment(watched, fields, event) : null
    // An included transaction has the sender, the receiver and the value of its call.
    return { logs, payment, transaction: { to: fields["address"] ?? null, ...fields } }
  },

  miss: (fields, event) => {
    const watched = watchedIn(event)
    switch (watched.kind) {
      case "event":
        return logMiss(watched, event.written, fields)
      case "call":
        return callMiss(watched, event.written, fields)
      case "state":
        return sampleMiss(watched, fields)
      case "block":
        return null
      default:
        return paymentMiss(watched, fields)
    }
  },
}
