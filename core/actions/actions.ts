import { Context, Effect, Layer, Stream } from "effect"
import type { StorageError } from "../storage/error.ts"
import type { Storage } from "../storage/storage.ts"
import type { Action, Requirements } from "./define/action.ts"
import type { Emit } from "./emit/emit.ts"
import type { ActionNotFound, DefinitionInvalid, RepairRefused } from "./error.ts"
import type { DeployOptions } from "./model/announcement.ts"
import type { Commands } from "./operate/commands.ts"
import type { Retire } from "./operate/retire.ts"
import type { DeliveryChange } from "./operate/views.ts"
import type { RepairOptions, RepairReport } from "./repair/report.ts"
import type { StoreFailed } from "./store/error.ts"

export interface ActionSettings {
  /** How many deliveries this process runs at once. With 0, it leaves them to other processes. */
  readonly concurrency: number
  /** How long a stop waits for running actions, in ms. */
  readonly drainTimeoutMs: number
  /** How long an event is kept after all its deliveries have succeeded or been cancelled, in ms. */
  readonly retentionMs: number
  /** How long a due delivery waits for a process that has its action, in ms. Default: ten minutes. */
  readonly unknownTimeoutMs?: number | undefined
}

export interface ActionsOptions<A extends Action> extends DeployOptions {
  readonly actions: ReadonlyArray<A>
  readonly settings: ActionSettings
}

/** The program's durable actions: emit events, and inspect and manage deliveries. */
export class Actions extends Context.Service<
  Actions,
  Commands & {
    /**
     * Stores an event, with a delivery for each action that subscribes to its type. Pass `em`, or `client` and `tx`, to
     * commit it together with your own writes. Otherwise it uses a transaction of its own.
     *
     * @example
     * ```ts
     * import { Effect } from "effect"
     * import { Actions, type EventType } from "blockwatcher"
     *
     * declare const OrderPaid: EventType<"order-paid", { order: string }>
     *
     * const program = Effect.gen(function* () {
     *   const actions = yield* Actions
     *   // The key makes it safe to repeat this call.
     *   yield* actions.emit(OrderPaid, { order: "1042" }, { key: "order-1042" })
     * })
     * ```
     */
    readonly emit: Emit
    /**
     * Runs the `apply` or `revert` of a `whileStanding` action, so that it agrees with the chain, and waits up to 20 seconds
     * for those runs. It changes nothing if the records or the nodes leave a doubt about one of the named matches.
     *
     * It is safe to repeat. If several actions have missed a match, repair each of them, because a later backfill does
     * not give it to the others.
     *
     * @example
     * ```ts
     * import { Effect } from "effect"
     * import { Actions } from "blockwatcher"
     *
     * const program = Effect.gen(function* () {
     *   const actions = yield* Actions
     *   // After a restore of your database: see what a repair would do, without doing it.
     *   const { applied, reverted } = yield* actions.repair("credit", { dryRun: true })
     * })
     * ```
     */
    readonly repair: (
      action: string,
      options?: RepairOptions,
    ) => Effect.Effect<RepairReport, ActionNotFound | RepairRefused | StoreFailed>
    /**
     * Ends an action that no process runs: it gets no more events, and its unfinished deliveries are cancelled, except those
     * that have called a provider. Its applied matches stay. If its name starts again, it gets the events from then on.
     *
     * @example
     * ```ts
     * import { Effect } from "effect"
     * import { Actions } from "blockwatcher"
     *
     * const program = Effect.gen(function* () {
     *   const actions = yield* Actions
     *   const { cancelled } = yield* actions.retire("mail", { dryRun: true })
     * })
     * ```
     */
    readonly retire: Retire
    /** The state changes of deliveries that this process or its cluster makes from now on. A slow reader misses the oldest. */
    readonly changes: Stream.Stream<DeliveryChange>
  }
>()("blockwatcher/Actions") {
  /**
   * Runs a program's actions until the scope closes. They write to the provided `EventStore`, or by default to the
   * runtime's database.
   */
  static readonly layer = <A extends Action>(
    options: ActionsOptions<A>,
  ): Layer.Layer<Actions, StorageError | DefinitionInvalid, Storage | Requirements<A>> =>
    Layer.unwrap(Effect.promise(async () => (await import("./layer.ts")).layerActions(options)))
}
