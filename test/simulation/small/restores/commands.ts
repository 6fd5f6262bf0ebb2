/* What customers and the operator can ask of a process. Arguments and results are JSON, so that it can be a real one. */
import { Effect } from "effect"
import { Actions, type ReleaseOptions, Resources } from "../../../../core/index.ts"
import { CUSTOMERS } from "../chains/chain.ts"
import { reconcile, runPrinted } from "../printed-commands.ts"
import type { Command } from "../scene.ts"
import { type Request, Requested } from "./program.ts"

export const COMMANDS = {
  withdraw: (request: Request) => Actions.use(({ emit }) => emit(Requested, request, { key: request.payout })),
  addAddresses: (add: ReadonlyArray<string>, since?: string) =>
    Resources.use(({ changeList }) =>
      changeList(CUSTOMERS.list, { add, ...(since && { since: new Date(since) }) }),
    ).pipe(Effect.asVoid),
  checkpoint: () =>
    Resources.use(({ networks }) => Effect.map(networks, ([network]) => network!.checkpoint?.cursor.primary ?? 0)),
  isBackfilling: () =>
    Resources.use(({ backfills }) => Effect.map(backfills, (jobs) => jobs.some(({ state }) => state === "RUNNING"))),
  hold: () => Resources.use(({ hold }) => hold),
  /** Returns the reason if it is refused. */
  release: (options: ReleaseOptions) =>
    Resources.use(({ releaseHold }) => releaseHold(options)).pipe(
      Effect.as(null),
      Effect.catchTag("Conflict", ({ reason }) => Effect.succeed(reason)),
    ),
  unfinished: () =>
    Actions.use(({ list }) => list({ states: ["waiting", "running", "parked", "failed"], limit: 1000 })).pipe(
      Effect.map(({ deliveries }) => deliveries),
    ),
  retry: (id: string) => Actions.use(({ retry }) => retry(id)),
  cancel: (id: string) => Actions.use(({ cancel }) => cancel(id)),
  resolve: (id: string, done: boolean) =>
    Actions.use(({ resolve }) => resolve(id, done ? { done, result: {} } : { done })),
  retryParked: (filter: { readonly action?: string; readonly code?: string }) =>
    Actions.use(({ retryAll }) => retryAll({ states: ["parked"], ...filter })),
  repair: () => Actions.use(({ repair }) => repair("credit")),
  reconcile,
  runPrinted,
} satisfies Record<string, (...args: Array<never>) => Command>

export type Name = keyof typeof COMMANDS
export type Arguments<N extends Name> = Parameters<(typeof COMMANDS)[N]>
export type Answer<N extends Name> = Effect.Success<ReturnType<(typeof COMMANDS)[N]>>

export const commandOf = (name: Name, args: ReadonlyArray<unknown>): Command =>
  Reflect.apply(COMMANDS[name], null, args)
