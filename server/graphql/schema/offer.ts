import { Effect, Predicate, Record } from "effect"
import type { PresetAdvice, PresetValues } from "../../../core/plugin/for-server.ts"
import {
  askedCandidate,
  type InspectionView,
  makeOffers,
  newNames,
  type Offer,
  type OfferedMonitor,
  type Offers,
  type Outlook,
  outlookOf,
  suggestedCandidates,
} from "../../../core/alarms/for-server.ts"
import { Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { invalid } from "../errors.ts"
import { requireCount, toMonitorInput } from "../input.ts"
import { run } from "../run.ts"
import { needs } from "../scopes.ts"
import { InspectionType, PresetType } from "./preset.ts"
import { MonitorType } from "./refs.ts"

const MAX_SELECTORS = 1_000

const OfferedMonitorType = builder.objectRef<OfferedMonitor>("OfferedMonitor").implement({
  description: "A generated monitor, compared with the stored ones and backtested.",
  fields: (t) => ({
    input: t.field({
      type: "JSON",
      description: "The monitor as a `MonitorInput`. Its id is longer if a look-alike address has the usual one.",
      resolve: ({ definition }) => toMonitorInput(definition),
    }),
    warning: t.string({
      nullable: true,
      description: "Why it may never match, or what a given value lets it miss.",
      resolve: ({ warning, caution }) => warning ?? caution,
    }),
    stored: t.field({
      type: MonitorType,
      nullable: true,
      description: "The stored monitor with its id.",
      resolve: ({ definition }, _, { views }) => views.monitor(definition.id),
    }),
    change: t.exposeString("change", {
      nullable: true,
      description: "How it differs from the stored one, such as `has another message`.",
    }),
    fired: t.exposeString("fired", { nullable: true, description: "Such as `3 times in 7 d`; null if it is stored." }),
    isNoise: t.exposeBoolean("isNoise", {
      description: "Whether it is left out unless asked for, as when it would fire all the time.",
    }),
  }),
})

const AdviceType = builder.objectRef<PresetAdvice>("PresetAdvice").implement({
  description: "What a user could do against false alarms.",
  fields: (t) => ({
    text: t.exposeString("text", { description: "The advice." }),
    values: t.expose("values", { type: "JSON", description: "The preset's values that follow it." }),
  }),
})

const OfferType = builder.objectRef<Offer>("Offer").implement({
  description: "A preset as `blockwatcher add` offers it.",
  fields: (t) => ({
    preset: t.expose("preset", { type: PresetType, description: "The preset." }),
    values: t.expose("values", { type: "JSON", description: "Those that were given, or chosen against noise." }),
    monitors: t.field({
      type: [OfferedMonitorType],
      description: "Empty if a required value is missing.",
      resolve: ({ monitors }) => [...monitors],
    }),
    widened: t.exposeString("widened", { nullable: true, description: "Why its limit is wider than the default." }),
    leftOut: t.exposeString("leftOut", { nullable: true, description: "Which monitors are noise, and why." }),
    advice: t.expose("advice", { type: AdviceType, nullable: true, description: "What would prevent false alarms." }),
  }),
})

const OffersType = builder.objectRef<Offers>("Offers").implement({
  description: "Presets that were backtested together.",
  fields: (t) => ({
    offers: t.field({ type: [OfferType], description: "One for each preset.", resolve: ({ offers }) => [...offers] }),
    notes: t.stringList({
      description: "The blocks that were read, and what went wrong.",
      resolve: ({ notes }) => [...notes],
    }),
  }),
})

const OutlookType = builder.objectRef<Outlook>("Outlook").implement({
  description: "What running some monitors will be like.",
  fields: (t) => ({
    cost: t.exposeString("cost", { nullable: true, description: "About how many calls a day they take, in words." }),
    warnings: t.stringList({
      description: "Where the network's confirmations do not suit the presets.",
      resolve: ({ warnings }) => [...warnings],
    }),
  }),
})

const isValues = (values: unknown): values is PresetValues =>
  Predicate.isObject(values) && Object.values(values).every(Predicate.isString)

const offersFor = Effect.fnUntraced(function* (
  inspection: InspectionView,
  preset: string | null,
  values: PresetValues,
) {
  const resources = yield* Resources
  const existing = new Map((yield* resources.monitors).map((monitor) => [monitor.id, { definition: { ...monitor } }]))
  const subject = { resources, inspection, existing }
  const candidates =
    preset === null ? yield* suggestedCandidates(subject) : [yield* askedCandidate(subject, preset, values)]
  return yield* makeOffers(subject, candidates)
})

builder.objectFields(InspectionType, (t) => ({
  newNames: t.field({
    type: "JSON",
    description: "What to add to the network's `names`. It repeats none of their addresses or names.",
    resolve: ({ network, names }, _, { views }) =>
      views.use("networks", (all) => newNames(all.get(network)?.names, names)),
  }),
  offered: t.field({
    extensions: needs("admin"),
    type: OffersType,
    description: "Backtests the presets that fit, and widens or marks those that would fire all the time.",
    args: {
      preset: t.arg.string({ required: false, description: "Offers only this one, as it is asked for." }),
      values: t.arg({ type: "JSON", required: false, description: 'For `preset`, such as `{ amount: "250,000" }`.' }),
    },
    resolve: (inspection, { preset = null, values: written }, context) => {
      const values = written ?? {}
      if (!isValues(values) || (preset === null && Record.size(values) > 0))
        throw invalid([{ path: "values", message: "expected an object of names and texts, together with preset" }])
      return run(context, offersFor(inspection, preset, values))
    },
  }),
}))

builder.queryField("monitorOutlook", (t) =>
  t.field({
    extensions: needs("admin"),
    type: OutlookType,
    description: "Estimates the cost of generated monitors, and checks that the network's confirmations suit them.",
    args: {
      network: t.arg.id({ description: "The network's id." }),
      presets: t.arg.stringList({ description: "The names of the presets that generated them." }),
      selectors: t.arg({ type: ["JSON"], description: `Their 1 to ${MAX_SELECTORS} selectors.` }),
    },
    resolve: (_, { network, presets, selectors }, context) => {
      requireCount("selectors", selectors, MAX_SELECTORS)
      return run(
        context,
        Resources.use((resources) =>
          Effect.flatMap(resources.sinks, (sinks) => outlookOf(resources, network, presets, selectors, sinks)),
        ),
      )
    },
  }),
)
