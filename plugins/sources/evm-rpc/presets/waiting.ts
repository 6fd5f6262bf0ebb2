import type { Contract } from "../inspection/contract.ts"
import type { QueueName } from "../selectors/queue.ts"
import { DEFAULT_SENTENCE, type Draft } from "./preset.ts"

/** The names of the events with which a queue logs the steps of its calls. The monitor of those calls tells all of these. */
export const STEPS_OF_CALLS: Readonly<Record<QueueName, ReadonlyArray<string>>> = {
  timelock: ["CallScheduled", "CallSalt", "CallExecuted", "Cancelled"],
  "compound-timelock": ["QueueTransaction", "ExecuteTransaction", "CancelTransaction"],
  governor: ["ProposalCreated", "ProposalQueued", "ProposalExecuted", "ProposalCanceled", "ProposalVetoed"],
  "zodiac-delay": ["TransactionAdded"],
  safe: [],
}

/** The monitor of the calls that wait at a contract. Each has one alert, which pages if running the call would. */
export const waitingCalls = (
  { address }: Contract,
  queue: QueueName,
  title: string,
  trusted: ReadonlyArray<string> = [],
): Draft => ({
  title,
  severity: "warning",
  selector: { kind: "state", every: "30s", each: { queue, address, ...(trusted.length > 0 && { trusted }) } },
  predicate: "!has(waiting.ended) || waiting.is_new",
  gate: { type: "edge", by: "key", repeatWhen: "waiting.is_changed", criticalWhen: "waiting.pages" },
  message: DEFAULT_SENTENCE,
  upkeep: { reveals: "plan" },
  comments: { predicate: "A call that came and went between two samples is told too." },
})
