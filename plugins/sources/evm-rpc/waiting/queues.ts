import type { QueueName } from "../selectors/queue.ts"
import type { Queue } from "./waiting-call.ts"

/** The kinds of queues, by the name that a selector gives in `each.queue`. */
export const QUEUES: Readonly<Record<QueueName, Queue>> = {}
