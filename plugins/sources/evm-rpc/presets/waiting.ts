import type { Contract } from "../inspection/contract.ts"
import type { QueueName } from "../selectors/queue.ts"
import { DEFAULT_SENTENCE, type Draft } from "./preset.ts"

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
