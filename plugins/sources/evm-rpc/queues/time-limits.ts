import { Context } from "effect"

/** How long the optional steps of a listing may hold back its messages, in milliseconds. Tests raise them on busy machines. */
export const TimeLimits = Context.Reference("blockwatcher/evm-rpc/WaitingTimeLimits", {
  defaultValue: () => ({
    /** The time limit for judging one call. */
    judgeMs: 5_000,
    /** The time limit for reading the senders of the calls, and the names of their tokens. */
    detailsMs: 3_000,
    /** The time limit for the searches of old logs during one sample. */
    searchMs: 3_000,
  }),
})
