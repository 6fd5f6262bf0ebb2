/*
 * Refuses an unknown option in a call of a service, where it would change what the call does. For example, a misspelt
 * `validateOnly` would store the input, and a misspelt `sink` would discard the dead letters of every sink.
 */
import { Context, type Effect, Record } from "effect"
import { type OptionKeys, unlessUnknownOptions } from "../plugin/config/unknown-options.ts"
import { SERVICE_KEYS } from "./keys.ts"
import type { Services } from "./operation-table.ts"

/** The keys of each argument of a method, or null for an argument that holds no options. */
type KeysOfEach<Values> = { readonly [I in keyof Values]: OptionKeys<NonNullable<Values[I]>> | null }

type ArgumentKeys<Method> = Method extends (...values: infer Values) => Effect.Effect<unknown, unknown>
  ? KeysOfEach<Values>
  : never

const PUT = [null, { ifRevision: true, validateOnly: true }] as const
const DELETE = [null, { discard: true }] as const
const REWIND = [null, null, { moveStart: true }] as const
const RANGE = { from: true, to: true, since: true, until: true, last: true }
const LETTERS = { network: true, sink: true, monitor: true, kind: true, ended: true, group: true }
const DELIVERIES = { state: true, action: true, store: true, matchId: true }
const MANY_DELIVERIES = { states: true, action: true, code: true, store: true, after: true, limit: true }
const OUTCOME = { done: true, result: true }
const MATCHES = {
  network: true,
  monitor: true,
  severity: true,
  search: true,
  since: true,
  until: true,
  includeRetracted: true,
}

const CHECKED = {
  resources: {
    putNetwork: PUT,
    putMonitor: PUT,
    putSink: PUT,
    putRoute: PUT,
    putSilence: PUT,
    putWatch: PUT,
    putList: [null, { ifRevision: true }],
    updateNetwork: PUT,
    updateMonitor: PUT,
    updateSink: PUT,
    updateRoute: PUT,
    updateSilence: PUT,
    updateWatch: PUT,
    deleteNetwork: DELETE,
    deleteMonitor: DELETE,
    deleteSink: DELETE,
    resumeNetwork: [null, { endJournalGap: true }],
    releaseHold: [{ reading: true, nothingLost: true }],
    rewindNetwork: REWIND,
    previewRewind: REWIND,
    recheckNetwork: [null, RANGE],
    backfillMonitor: [null, { ...RANGE, sinks: true, again: true, sendUnknown: true, sendMatches: true }],
    dismissSkippedBlocks: [null, { from: true, to: true }],
    applySeeds: [null, { prune: true, pruneLists: true, dryRun: true, ifPlan: true }],
  },
  deadLetters: {
    list: [{ ...LETTERS, first: true, after: true }],
    groups: [LETTERS],
    replay: [null, { sendUnjudged: true }],
    replayAll: [LETTERS, null, null, { sendUnjudged: true, recipient: true, paymentId: true }],
    discardAll: [LETTERS, { all: true, first: true, until: true }],
  },
  actions: {
    list: [{ ...DELIVERIES, states: true, after: true, limit: true, newestFirst: true }],
    count: [DELIVERIES],
    resolve: [null, OUTCOME],
    retryAll: [MANY_DELIVERIES],
    cancelAll: [MANY_DELIVERIES],
  },
  feed: {
    open: [
      {
        network: true,
        monitor: true,
        severity: true,
        kinds: true,
        after: true,
        strict: true,
        positionsOf: false,
        confinedTo: false,
      },
    ],
    matches: [
      { ...MATCHES, acknowledged: true, first: true, last: true, after: true, before: true, confinedTo: false },
    ],
    alerts: [{ network: true, monitor: true, first: true, after: true }],
    acknowledge: [{ ...MATCHES, match: true, comment: true, upTo: true }],
  },
} satisfies { [S in keyof Services]?: { [Name in keyof Services[S]]?: ArgumentKeys<Services[S][Name]> } }

type Method = (...values: ReadonlyArray<unknown>) => Effect.Effect<unknown, unknown>

const checking = (place: string, method: Method, keys: ReadonlyArray<OptionKeys<object> | null>): Method =>
  keys.reduce<Method>(
    (inner, known, i) =>
      known === null ? inner : (...values) => unlessUnknownOptions(place, values[i], known, () => inner(...values)),
    method,
  )

/** Makes the public services in a context refuse unknown options. */
export const refusingUnknownOptions = <R>(services: Context.Context<R>): Context.Context<R> =>
  Record.toEntries(CHECKED).reduce((context, [name, members]) => {
    const key: Context.Key<unknown, any> = SERVICE_KEYS[name]
    const service = Context.getUnsafe(context, key)
    const checked = Object.entries(members).map(([member, keys]) => [
      member,
      checking(`${name}.${member}`, service[member], keys),
    ])
    return Context.add(context, key, { ...service, ...Object.fromEntries(checked) })
  }, services)
