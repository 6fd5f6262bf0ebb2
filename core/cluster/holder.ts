import { makeHolder } from "../storage/holder.ts"

/** A lease holder that also names its server. Processes outside the cluster ignore the addition. */
export const makeServerHolder = (address: string): string => `${makeHolder()} cluster=${address}`

/** The server of a holder; null if it is outside the cluster. */
export const serverOf = (holder: string | null): string | null => holder?.match(/ cluster=(\S+)/)?.[1] ?? null
