import type { RecordType } from "../../../../core/plugin/index.ts"

/**
 * The kinds of queues that `each.queue` can name, each with the fields of `waiting.details` that its calls have. Integers
 * of kind `int` are stored as decimal text, and addresses in lower case.
 */
export const QUEUE_DETAILS = {} as const satisfies Readonly<Record<string, RecordType["fields"]>>

export type QueueName = keyof typeof QUEUE_DETAILS
