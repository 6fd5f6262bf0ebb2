import type { MikroORM } from "@mikro-orm/core"
import type { Redacted } from "effect"
import type { CallOptions } from "../actions/define/provider.ts"

/** The most attempts that a delivery gets in a test. They follow each other at once. */
export const MAX_ATTEMPTS = 3

export const CRASH_POINTS = ["before-commit", "after-call"] as const

/**
 * Where a run of an action is cut off.
 * - `before-commit`: its function has ended, and nothing is committed yet.
 * - `after-call`: a provider has answered, and the answer is not recorded yet. Calls with `repeat: "never"` are left
 *   alone, because even a right action would then be parked.
 */
export type CrashPoint = (typeof CRASH_POINTS)[number]

/** How a test runs a program, and what the program may reach. */
export interface TestOptions {
  /** Cuts off each delivery to an action once at these points. With any point, a function sink gets each delivery twice. */
  readonly crash?: ReadonlyArray<CrashPoint>
  /**
   * The test's own database: a PostgreSQL URL, or the MikroORM that `EventStore.layer` was given. The URL replaces that of
   * `EventStore.postgres`, and each action's `client` must be connected to it. By default, all is kept in memory.
   */
  readonly database?: string | Redacted.Redacted | MikroORM<any, any, any> | undefined
  /**
   * The function that answers each operation, by the operation's name. It returns a value, a promise or an Effect. A call
   * of any other operation fails the step. To let an operation run as it is, give its own `call`.
   *
   * To simulate a refusal of `Provider.post`, throw `new ProviderRefused({ operation, status, body })`.
   */
  readonly providers?: Readonly<Record<string, (input: any, options: CallOptions) => unknown>>
  /**
   * The plugins' sinks in `resources` that really send, by their ids, each with a config that replaces the program's.
   * Other sinks of plugins accept each delivery and send nothing.
   */
  readonly sinks?: Readonly<Record<string, object>>
}
