/*
 * Warns of keyed events that are emitted into another store than their subscribers write to. Each store has its own keys, so
 * if a program emits a withdrawal into its `eventStore` and a script without that option repeats it, it is paid twice.
 * Nothing is refused, because a web process that is the only one to emit the type looks the same, and pays nothing twice.
 */
import { Effect, type Scope } from "effect"
import { CAUSES } from "../../model/causes.ts"
import type { StuckAction } from "../model/stuck-action.ts"
import { readThrough } from "../store/announcements.ts"
import { callWithin } from "../store/async-context.ts"
import type { StoreFailed } from "../store/error.ts"
import { type KeyNote, keyNotes } from "../store/key-notes.ts"
import { readEventStores } from "../store/known-actions.ts"
import { RUNTIME } from "../store/name.ts"
import type { NewEvent } from "../store/outbox.ts"
import type { Store } from "../store/store.ts"
import type { Directory } from "../subscribers/directory.ts"
import { inTime } from "./in-time.ts"

/** How often a process checks a type whose recipients stay the same, in ms. */
const CHECK_EVERY_MS = 30_000

/** How long an emit and a stop wait for a check, in ms. The runtime's database may be away while the event store works. */
const WAIT_MS = { emit: 1_000, stop: 10_000 }

/** How long after its last process an action's `eventStore` still counts against a process without one: a week. */
const ASLEEP_MS = 7 * 86_400_000

export interface KeysElsewhere {
  /** Starts to check a keyed event, unless its type was just checked. `recipients` are the actions that get it in its store. */
  readonly check: (event: NewEvent, recipients: ReadonlyArray<string>, now: number) => void
  /** Waits for the checks that have started, but not for long. */
  readonly checked: Effect.Effect<void>
  readonly faults: Effect.Effect<ReadonlyArray<StuckAction>, StoreFailed>
  /** Ends an action's fault. Returns false if it has none. */
  readonly dismiss: (action: string) => Effect.Effect<boolean, StoreFailed>
}

type StoreMark = Awaited<ReturnType<typeof readEventStores>>[number]

/**
 * The stores that an action writes to: those of its running processes, and that of its last one. A script that has the
 * action but lacks `eventStore` is that last process itself, so in the runtime's store a sleeping worker's counts too.
 */
const storesAmong = (marks: ReadonlyArray<StoreMark>, emittedInto: string, now: number): ReadonlyArray<string> => {
  const last = Math.max(...marks.map(({ knownUntil }) => knownUntil))
  const since = Math.min(last, emittedInto === RUNTIME ? now - ASLEEP_MS : now)
  return marks.filter(({ knownUntil }) => knownUntil >= since).map(({ store }) => store)
}

const describeStore = (name: string): string =>
  `the event store "${name}"${name === RUNTIME ? " (the runtime's own database)" : ""}`

const describeNote = ({ type, emittedInto, writesTo }: KeyNote): string =>
  `keyed events "${type}" were emitted into ${describeStore(emittedInto)}, but the action writes to ` +
  (writesTo === emittedInto ? "another database with that name" : describeStore(writesTo))

const faultOf = (action: string, notes: ReadonlyArray<KeyNote>): StuckAction => ({
  name: action,
  cause: "action_keys_elsewhere",
  text: `${notes.map(describeNote).join("; ")}. A key that is emitted into both is handled twice`,
  remedy: CAUSES.action_keys_elsewhere.remedy({ resource: action }),
  since: null,
})

/** @param directory the announcements in the runtime's database, which every process shares whatever its event store */
export const watchKeysElsewhere = Effect.fnUntraced(function* (
  ofRuntime: Store,
  written: Store,
  directory: Directory,
): Effect.fn.Return<KeysElsewhere, never, Scope.Scope> {
  const emittedInto = written.name

  const findNotes = (type: string, recipients: ReadonlyArray<string>, now: number) =>
    ofRuntime.read("read the event stores of actions", async (session): Promise<ReadonlyArray<KeyNote>> => {
      const announced = (await readThrough(session, directory.routing())).recipientsOf(type)
      const actions = [...new Set([...recipients, ...announced.map(({ action }) => action)])]
      const marks = actions.length === 0 ? [] : await readEventStores(session, actions)
      // Two databases can have the same name. Nobody in this one then gets the event.
      const isOther = (store: string) => store !== emittedInto || (store !== RUNTIME && recipients.length === 0)
      return [...Map.groupBy(marks, ({ action }) => action)].flatMap(([action, own]) =>
        storesAmong(own, emittedInto, now)
          .filter(isOther)
          .map((writesTo) => ({ action, type, emittedInto, writesTo })),
      )
    })

  const logged = new Set<string>()
  const report = Effect.fnUntraced(
    function* (type: string, recipients: ReadonlyArray<string>, now: number) {
      const notes = yield* findNotes(type, recipients, now)
      for (const note of notes) {
        const { text, remedy } = faultOf(note.action, [note])
        const line = `action ${note.action}: ${text}. ${remedy}`
        if (!logged.has(line)) yield* Effect.logWarning(line)
        logged.add(line)
      }
      if (notes.length > 0)
        yield* ofRuntime.write("note keys in another store", (session) => keyNotes.add(session, notes))
    },
    Effect.catch(({ message }) => Effect.logWarning(`cannot check the event stores of actions: ${message}`)),
  )

  const lastChecks = new Map<string, { readonly recipients: string; readonly at: number }>()
  /** The running checks, each with a promise that ends when emits no longer wait for it. */
  const pending = new Map<Promise<unknown>, Promise<unknown>>()
  const check: KeysElsewhere["check"] = ({ type, emitter }, recipients, now) => {
    const last = lastChecks.get(type)
    if (written.testId !== undefined || (last?.recipients === recipients.join() && now < last.at + CHECK_EVERY_MS))
      return
    lastChecks.set(type, { recipients: recipients.join(), at: now })
    // The check runs beside the emit's transaction, which may hold the connection that it needs.
    const running = callWithin(undefined, () => Effect.runPromiseExitWith(emitter)(report(type, recipients, now)))
    pending.set(running, inTime(running, WAIT_MS.emit))
    void running.then(() => pending.delete(running))
  }
  const checked = Effect.suspend(() =>
    pending.size === 0 ? Effect.void : Effect.asVoid(Effect.promise(() => Promise.all(pending.values()))),
  )
  yield* Effect.addFinalizer(() => Effect.promise(() => inTime(Promise.all(pending.keys()), WAIT_MS.stop)))

  const readNotes = Effect.andThen(checked, ofRuntime.read("read the notes of keys", keyNotes.read)).pipe(
    Effect.map((notes) => Map.groupBy(notes, ({ action }) => action)),
  )
  return {
    check,
    checked,
    faults: Effect.map(readNotes, (all) => Array.from(all, ([action, notes]) => faultOf(action, notes))),
    dismiss: Effect.fnUntraced(function* (action) {
      const notes = (yield* readNotes).get(action)
      if (notes !== undefined) yield* ofRuntime.write("dismiss a fault", (session) => keyNotes.remove(session, notes))
      return notes !== undefined
    }),
  }
})
