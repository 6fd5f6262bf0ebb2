import type { QueueName } from "../selectors/queue.ts"
import { accessManager } from "./access-manager.ts"
import { compoundTimelock } from "./compound-timelock.ts"
import { governor } from "./governor.ts"
import type { LoggedQueue } from "./logged-queue.ts"
import { safeQueue } from "./safe/queue.ts"
import { timelock } from "./timelock.ts"
import type { Queue } from "./waiting-call.ts"
import { zodiacDelay } from "./zodiac-delay.ts"

/** The kinds of queues, by the name that a selector gives in `each.queue`. */
export const QUEUES: Readonly<Record<QueueName, Queue | LoggedQueue>> = {
  timelock,
  "compound-timelock": compoundTimelock,
  governor,
  "zodiac-delay": zodiacDelay,
  "access-manager": accessManager,
  safe: safeQueue,
}
