import { Record } from "effect"
import type { GateDefinition } from "../../../core/model/for-server.ts"
import { resolveGate } from "../../../core/rules/gates/for-server.ts"
import { builder } from "../builder.ts"
import type { InputFields } from "../input.ts"
import { type InputField, inputTypes } from "../resource-mutations.ts"

const GateTypeType = builder.enumType("GateType", {
  description: "How a gate decides. Gates use event time, and treat each value of `by` separately.",
  values: {
    THRESHOLD: {
      value: "threshold",
      description: "`count` hits within `window` become matches together. Counting then starts again.",
    },
    MAX_ONCE: {
      value: "max_once",
      description: "A hit becomes a match, and hits less than `window` after it are dropped.",
    },
    SUM: {
      value: "sum",
      description:
        "The hit that takes the total of `of` within `window` over `above` becomes a match. The total then starts again.",
    },
    EDGE: {
      value: "edge",
      description: "An alert fires when the predicate begins to hold, and resolves when it no longer does.",
    },
    ABSENCE: {
      value: "absence",
      description: "An alert fires when no hit came for `window`, and resolves at the next hit.",
    },
  } as const,
})

const TEXTS = {
  window:
    "The length of the window in event time, such as `90s`, `25h` or `7d`; at most 24 days for THRESHOLD and MAX_ONCE, and a year for SUM and ABSENCE.",
  of: "For SUM: a CEL expression, such as `args.value`, whose integer values are added up.",
  above:
    "For SUM: the limit that the total must exceed, in decimal digits or as a constant expression such as `units('500000', 6)`.",
  resolves: "For EDGE: a second predicate that must hold for an alert to resolve.",
  opens: "For ABSENCE: a predicate for the events that start the clock. They are not hits.",
  distinct: "For THRESHOLD: a CEL expression, such as `args.owner`. Hits with the same value of it count as one.",
  repeat:
    "For EDGE and ABSENCE: the event time between reminders of an alert that still fires, from `1m` to a year. Changing it leaves alerts open.",
  repeatWhen:
    "For EDGE: a second predicate. While an alert fires, each hit for which it holds gives a reminder with that event.",
  criticalWhen:
    "For EDGE: a second predicate. The first hit for which it holds is a match, and makes the alert critical until it resolves.",
  incident:
    "For EDGE, MAX_ONCE and SUM: a name. At a pager, the critical matches of one block with this name share an incident, which stays open until they are acknowledged or retracted.",
}

const KEYS = 'For ABSENCE: `{ list: "feeds" }` expects a hit for each member of that list, and ignores other keys.'

const textOf = (gate: { readonly [field: string]: unknown }, field: string) => gate[field]?.toString() ?? null

export const GateType = builder.objectRef<GateDefinition>("Gate").implement({
  description: "Decides which hits of a monitor become matches.",
  fields: (t) => ({
    type: t.expose("type", { type: GateTypeType, description: "How it decides." }),
    count: t.int({
      nullable: true,
      description: "How many hits a threshold needs; null for other types.",
      resolve: (gate) => (gate.type === "threshold" ? gate.count : null),
    }),
    windowMs: t.int({
      description: "The window of THRESHOLD and MAX_ONCE, in milliseconds of event time; 0 for other types.",
      resolve: (written) => {
        const gate = resolveGate(written)
        return "windowMs" in gate ? gate.windowMs : 0
      },
    }),
    ...Record.map(TEXTS, (description, field) =>
      t.string({ nullable: true, description, resolve: (gate) => textOf(gate, field) }),
    ),
    keys: t.field({
      type: "JSON",
      nullable: true,
      description: KEYS,
      resolve: (gate) => ("keys" in gate ? gate.keys : null),
    }),
    by: t.exposeString("by", {
      nullable: true,
      description: "A CEL expression; each of its values has its own window. Null: all hits share one window.",
    }),
  }),
})

export const GATE_INPUTS = inputTypes("Gate", "Decides which hits of a monitor become matches.", {
  type: { type: GateTypeType, required: true, description: "How it decides." },
  count: { type: "Int", description: "How many hits a threshold needs, 1 to 1000." },
  windowMs: { type: "Int", description: "For THRESHOLD and MAX_ONCE: `window` in milliseconds." },
  ...Record.map(TEXTS, (description) => ({ type: "String" as const, description })),
  keys: { type: "JSON", description: KEYS },
  by: {
    type: "String",
    description:
      "A CEL expression, such as `args.from`, whose value is a string, an address, bytes, a bool or an integer; each value has a window of its own.",
  },
} satisfies InputFields<GateDefinition, InputField>)
