/*
 * A restored database does not know which ids were used after its backup was made. It therefore starts a generation whose
 * lives, feed positions and row numbers are above all earlier ones. Only the clock survives the loss of a database, so a
 * generation's number is the time of its restore, in seconds since 2025. That fits GraphQL's 32-bit `life` until 2093.
 * A database that was never restored is in generation 0.
 */
import { randomInt } from "node:crypto"
import type { Effect } from "effect"
import type { StorageError } from "./error.ts"

const ORIGIN_MS = Date.UTC(2025, 0, 1)

/**
 * How many positions and row numbers a generation has for each second until the next restore. It is far more than a
 * database uses, and small enough that all numbers are safe integers.
 */
const NUMBERS_PER_SECOND = 2 ** 22

/** The row of `counters` that holds the generation. It is missing in generation 0. */
export const GENERATION = "generation"

/** The row of `counters` with the last generation that began without the records of runs, and without the program's tables. */
export const RECORDS_LOST = "records lost"

/** The row of `counters` with a random number that a database shares only with its backups. */
export const DATABASE_ID = "database"

/**
 * The key of the source record that marks a restored network. While the network has no `RESET_RECORD`, its sinks are
 * due a reset.
 */
export const RESTORED_RECORD = "blockwatcher:restored"

/**
 * The key of the source record that marks the cursor for which the sinks of a restored network have received a reset.
 */
export const RESET_RECORD = "blockwatcher:reset"

export const generationAt = (ms: number): number => Math.ceil((ms - ORIGIN_MS) / 1000)

export const restoredAt = (generation: number): number => ORIGIN_MS + generation * 1000

/** Where the feed positions, epochs and row numbers of a generation start. */
export const firstNumber = (generation: number): number => generation * NUMBERS_PER_SECOND

export const generationOfEpoch = (epoch: number): number => Math.floor(epoch / NUMBERS_PER_SECOND)

/** What identifies a database, as it was when it was opened. `generationsOf` also knows of later failovers. */
export interface Identity {
  /** A random number that a database shares only with its backups. */
  readonly databaseId: number
  /** 0, or the generation that the last restore started. */
  readonly generation: number
  /** The generations that its rows went through before that. */
  readonly earlierGenerations?: ReadonlyArray<number>
  /** The value of the counter `RECORDS_LOST`, or 0. */
  readonly recordsLostIn?: number
}

export type Counter = readonly [name: string, value: number]

export const ALL_COUNTERS = "SELECT name, value FROM counters"

/** Finds the generation in the name of the counter that a restore leaves for the one that it ends. */
const ENDED = /(?<=^generation )\d+(?= events$)/

export const identityOf = (counters: ReadonlyArray<Counter>): Identity => {
  const values = new Map(counters)
  return {
    databaseId: values.get(DATABASE_ID) ?? 0,
    generation: values.get(GENERATION) ?? 0,
    recordsLostIn: values.get(RECORDS_LOST) ?? 0,
    earlierGenerations: counters.flatMap(([name]) => ENDED.exec(name) ?? []).map(Number),
  }
}

export type Generations = Omit<Identity, "databaseId">

/** Follows the generation of a PostgreSQL database, which starts a new one while it is open if it loses commits. */
export interface Failover {
  /** The current and the earlier generations, as they are now. */
  readonly generations: Generations
  /** Waits until this process learns that the generation is over. Its leases and all that it has cached are then void. */
  readonly ended: Effect.Effect<void>
  /** Whether commits are missing, and no new generation has started yet. */
  readonly isSuspected: () => boolean
  /** Makes sure that the loss of a commit which was just made through `orm` would be noticed. */
  readonly stamp: Effect.Effect<void, StorageError>
}

export const generationsOf = (storage: Generations & { readonly failover?: Failover }): Generations =>
  storage.failover?.generations ?? storage

/**
 * The generation that created a row. A restore does not change it, so a retraction in a backup's backlog keeps its delivery
 * id. With a new id, it could undo a later life of its match, whose repeated delivery the receiver would ignore.
 */
export const generationOfRow = (seq: number, { generation, earlierGenerations = [] }: Generations): number =>
  Math.max(0, ...[...earlierGenerations, generation].filter((one) => firstNumber(one) <= seq))

/** A statement that gives the database an id, unless it has one. */
export const assignDatabaseId = (): string =>
  `INSERT INTO counters (name, value) VALUES ('${DATABASE_ID}', ${randomInt(2 ** 47)}) ON CONFLICT DO NOTHING`
