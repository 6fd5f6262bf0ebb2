import { Effect } from "effect"
import type { KeyState } from "../../../core/rules/gates/alert-state.ts"
import { DEFERRED } from "../../../plugins/sources/evm-rpc/following/slow-reads/stored.ts"
import type { Mutant } from "../mutants.ts"
import { editsOnly, killsOnly } from "./scripts.ts"

/** Most are found only by the final comparison, so each plays a few kills instead of a whole seed. */
const killedAt = (...points: ReadonlyArray<string>) => ({ needsRules: true, script: killsOnly(points) })

const alteredStates =
  (alter: (state: KeyState) => KeyState): NonNullable<Mutant["storage"]> =>
  ({ keyStates }) => ({ keyStates: (...args) => Effect.map(keyStates(...args), (states) => states.map(alter)) })

export const RULE_MUTANTS: ReadonlyArray<Mutant> = [
  {
    name: "a restart forgets the previous sample",
    ...killedAt("putAnswers:after", "putAnswers:before", "commitBatch:after"),
    shows: /^(fell|low): lost/,
    storage: () => ({ answersBefore: () => Effect.succeed([]) }),
  },
  {
    name: "the stored answers of an orphaned block are used for its replacement",
    ...killedAt("rewind:after", "retract:after"),
    shows: /^(fell|low|each-rich): not expected/,
    storage: ({ answers }, _, { chain }) => ({
      answers: (...args) =>
        Effect.map(answers(...args), (rows) => rows.map((row) => ({ ...row, hash: chain.at(row.primary)!.hash }))),
    }),
  },
  {
    name: "equal transfers in one transaction count once",
    ...killedAt("change:after", "commitLate:after"),
    shows: /^coin-deposits: lost/,
    storage: ({ commitBatch }) => ({
      commitBatch: (owner, input) => {
        const equal = Map.groupBy(input.matches, ({ id, monitor, payload }) =>
          monitor === "coin-deposits" ? JSON.stringify({ ...JSON.parse(payload).event, path: null }) : id,
        )
        return commitBatch(owner, { ...input, matches: Array.from(equal.values(), ([first]) => first!) })
      },
    }),
  },
  {
    name: "an edge fires again while it is firing",
    ...killedAt("commitBatch:after"),
    shows: /^(low|each-low|edited): not expected: .* firing/,
    storage: alteredStates((state) => (state.since === null ? { ...state, firing: null } : state)),
  },
  {
    name: "a rollback does not lower what a key has seen",
    ...killedAt("rewind:before", "invalidate:after"),
    shows: /^(low|silent|unanswered|each-low|edited): lost/,
    storage: (storage, life, simulation) =>
      alteredStates((state) => {
        let { primary } = state.seen
        while (simulation.takenBack.hasAny(primary + 1, primary + 1)) primary++
        return { ...state, seen: { ...state.seen, primary } }
      })(storage, life, simulation),
  },
  {
    name: "an absence is due when its window has only just ended",
    ...killedAt("commitBatch:before"),
    shows: /^(silent|each-silent): not expected: .* absence/,
    storage: ({ waitingKeys }) => ({
      waitingKeys: (...args) =>
        Effect.map(waitingKeys(...args), (keys) => keys.map((key) => ({ ...key, since: key.since! - 1 }))),
    }),
  },
  {
    name: "a sum matches when it equals its limit",
    ...killedAt("commitBatch:after", "commitBatch:before"),
    shows: /^volume: not expected: .* sum 900 /,
    storage: ({ commitBatch }) => ({
      commitBatch: (owner, input) => {
        const matches = input.matches.map((match) =>
          match.gate?.gate.type === "sum"
            ? { ...match, gate: { ...match.gate, gate: { ...match.gate.gate, above: "899" } } }
            : match,
        )
        return commitBatch(owner, { ...input, matches })
      },
    }),
  },
  {
    name: "the alert of a key that leaves its list stays open",
    ...killedAt("removeKeys:after", "setListVersion:after"),
    shows: /^each-(low|silent): not resolved/,
    storage: () => ({ removeKeys: () => Effect.succeed(0) }),
  },
  {
    name: "the alerts of an edited monitor stay open",
    ...killedAt("startSeries:before"),
    shows: /^edited: not resolved/,
    storage: () => ({ firingKeys: () => Effect.succeed([]) }),
  },
  {
    name: "a change of a list counts one block late",
    ...killedAt("change:after", "change:after"),
    shows: /^a change counts from/,
    storage: ({ listMarks }) => ({
      listMarks: (...args) =>
        Effect.map(listMarks(...args), (marks) => marks.map((mark) => ({ ...mark, addsFrom: mark.addsFrom + 1 }))),
    }),
  },
  {
    name: "blocks that were read ahead of a change are not read again",
    needsRules: true,
    script: editsOnly("deposits", 20),
    shows: /^(coin-deposits|token-deposits|sweeps|strangers): lost/,
    storage: ({ listMarks, closeListMarks, commitBatch }) => ({
      listMarks: (...args) => Effect.map(listMarks(...args), (all) => all.map((mark) => ({ ...mark, isOpen: false }))),
      // Otherwise each seed would wait for the stored marks to close, until its time is up.
      commitBatch: (owner, input) => Effect.tap(commitBatch(owner, input), () => closeListMarks(owner, 0, 10_000)),
    }),
  },
  {
    name: "the past of a value is not read",
    ...killedAt("lowerListMarks:before", "lowerListMarks:after"),
    shows: /^(coin-deposits|token-deposits|sweeps): lost/,
    storage: ({ commitLate }) => ({ commitLate: (owner, input) => commitLate(owner, { ...input, matches: [] }) }),
  },
  {
    name: "a removed value still counts",
    ...killedAt("closeListMarks:before", "closeListMarks:after", "putAnswers:after"),
    shows: /^(coin-deposits|token-deposits|sweeps|each-rich): not expected/,
    storage: ({ listEntries }) => ({
      listEntries: (...args) =>
        Effect.map(listEntries(...args), (all) => all.map((it) => (it.kind === "remove" ? { ...it, lines: "" } : it))),
    }),
  },
  {
    name: "an alert forgets how many reminders it had",
    ...killedAt("commitBatch:after"),
    needsMoreRules: true,
    shows: /^still-(large|silent): lost: .* reminder 2/,
    storage: ({ remindedKeys }) => ({
      remindedKeys: (...args) =>
        Effect.map(remindedKeys(...args), (states) =>
          states.map(({ firing, ...state }) => ({
            ...state,
            firing: { ...firing!, reminded: firing!.reminded && { ...firing!.reminded, number: 0 } },
          })),
        ),
    }),
  },
  {
    name: "a restart forgets what waits for another network",
    ...killedAt("commitBatch:after", "commitLate:before", "commitBatch:after"),
    needsMoreRules: true,
    shows: /^(bridged|still-unbacked|fell-elsewhere): lost/,
    storage: ({ commitBatch }) => ({
      commitBatch: (owner, input) =>
        commitBatch(owner, { ...input, records: input.records?.filter(({ key }) => key !== DEFERRED) ?? [] }),
    }),
  },
  {
    name: "a function runs again for a block that has its value",
    ...killedAt("commitBatch:after"),
    needsFunctions: true,
    shows: /^quoted.* has two values/,
    storage: () => ({ answers: () => Effect.succeed([]) }),
  },
  {
    name: "hits with the same value of distinct count separately",
    ...killedAt("commitBatch:after"),
    needsMoreRules: true,
    shows: /^many-senders: not expected/,
    storage: ({ commitBatch }) => ({
      commitBatch: (owner, input) => {
        const matches = input.matches.map((match) =>
          match.gate?.value === undefined ? match : { ...match, gate: { ...match.gate, value: match.id } },
        )
        return commitBatch(owner, { ...input, matches })
      },
    }),
  },
]
