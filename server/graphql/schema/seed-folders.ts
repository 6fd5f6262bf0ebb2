import { Context, Effect, Predicate } from "effect"
import {
  type AbiFile,
  Conflict,
  type Difference,
  draftSeed,
  type ExportedSeed,
  loadYamlWriter,
  NotFound,
  type SecretVariable,
  type SeedChange,
  type SeedPlan,
  type ValueCounts,
} from "../../../core/definitions/for-server.ts"
import { jsonSize, type ResourceKind, revisionOf } from "../../../core/model/for-server.ts"
import { Resources } from "../../../core/services/for-server.ts"
import { builder, type GraphqlContext } from "../builder.ts"
import { toDefinition } from "../definition.ts"
import { invalid } from "../errors.ts"
import { defined, MAX_LIST_PAGE } from "../input.ts"
import { arg, mutation } from "../mutation.ts"
import { readPage, run } from "../run.ts"
import { ListType } from "./list.ts"
import { MonitorInput } from "./monitor.ts"
import { MonitorType, NetworkType } from "./refs.ts"
import { ResourceKindType } from "./resource-kind.ts"
import { RouteType, SilenceType } from "./routing.ts"
import { SinkType } from "./sink.ts"
import { WatchType } from "./watch.ts"

const seedField = (kind: ResourceKind) => ({
  nullable: true as const,
  description: "The seed file that defined it, relative to its directory. Null if none did.",
  resolve: ({ id }: { readonly id: string }, _: object, { services }: GraphqlContext) =>
    Context.get(services, Resources).seedFileOf(kind, id),
})

builder.objectField(NetworkType, "seed", (t) => t.string(seedField("network")))
builder.objectField(MonitorType, "seed", (t) => t.string(seedField("monitor")))
builder.objectField(SinkType, "seed", (t) => t.string(seedField("sink")))
builder.objectField(ListType, "seed", (t) => t.string(seedField("list")))
builder.objectField(RouteType, "seed", (t) => t.string(seedField("route")))
builder.objectField(SilenceType, "seed", (t) => t.string(seedField("silence")))
builder.objectField(WatchType, "seed", (t) => t.string(seedField("watch")))

const SecretVariableType = builder.objectRef<SecretVariable>("SecretVariable").implement({
  description: "A variable that stands for a literal secret in an exported seed.",
  fields: (t) => ({
    name: t.exposeString("name", { description: "The seed refers to it as `env:NAME`." }),
    path: t.exposeString("path", { description: "Where the secret is, such as `config.url`." }),
  }),
})

const SeedType = builder.objectRef<ExportedSeed>("Seed").implement({
  description: "A resource as a seed, with references in place of its literal secrets.",
  fields: (t) => ({
    kind: t.expose("kind", { type: ResourceKindType, description: "It decides the seed's folder." }),
    resource: t.exposeID("id", { description: "The resource's id." }),
    definition: t.expose("definition", { type: "JSON", description: "In camelCase, without default values." }),
    variables: t.expose("variables", { type: [SecretVariableType], description: "What must be set to apply it." }),
  }),
})

interface SeedPage {
  readonly seeds: ReadonlyArray<ExportedSeed>
  readonly next: string | null
}

const SeedPageType = builder.objectRef<SeedPage>("SeedPage").implement({
  description: "A part of an export.",
  fields: (t) => ({
    seeds: t.expose("seeds", { type: [SeedType], description: "By kind, then by id." }),
    next: t.exposeString("next", { nullable: true, description: "The `after` of the next page. Null on the last." }),
  }),
})

/** The size of a page of seeds. A page ends with the seed that takes it above this. */
const PAGE_BYTES = 8_000_000

const pageOf = Effect.fnUntraced(function* (after: string | null) {
  const all = yield* (yield* Resources).exportSeeds
  const [from = "0", version] = after?.split(":") ?? []
  if (!/^\d+$/.test(from)) return yield* Effect.fail(invalid([{ path: "after", message: "expected a page's `next`" }]))
  if (after !== null && version !== revisionOf(all)) {
    return yield* new Conflict({ reason: "the resources have changed during the export; start it again" })
  }
  let end = Number(from)
  for (let bytes = 0; end < all.length && bytes < PAGE_BYTES; end++) bytes += jsonSize(all[end], PAGE_BYTES)
  const next = end < all.length ? `${end}:${version ?? revisionOf(all)}` : null
  return { seeds: all.slice(Number(from), end), next }
})

/** A seed's definition as YAML. The library is loaded when it is first needed. */
const yamlOf = ({ definition }: Pick<ExportedSeed, "definition">) =>
  Effect.promise(async () => (await loadYamlWriter()).seedYaml(definition))

const listSeed = Effect.fnUntraced(function* (id: string) {
  const list = (yield* (yield* Resources).lists).find((one) => one.id === id)
  if (list === undefined) return yield* new NotFound({ resource: `list "${id}"` })
  if (list.count <= MAX_LIST_PAGE) return { definition: { id, values: list.values() } }
  return yield* new Conflict({ reason: `list "${id}" has more than ${MAX_LIST_PAGE} values; use blockwatcher export` })
})

builder.queryFields((t) => ({
  exportSeeds: t.field({
    type: SeedPageType,
    description: "All resources but the lists, as seeds. CONFLICT if they change between two pages.",
    args: { after: t.arg.string({ required: false, description: "The `next` of the previous page." }) },
    resolve: (_, { after }, context) => readPage(context, pageOf(after ?? null)),
  }),
  seedYaml: t.string({
    description: "A stored resource as a seed in YAML, with `env:` references in place of its literal secrets.",
    args: {
      kind: t.arg({ type: ResourceKindType, description: "The resource's kind." }),
      id: t.arg.id({ description: "The resource's id." }),
    },
    resolve: (_, { kind, id }, context) =>
      readPage(
        context,
        Effect.gen(function* () {
          return yield* yamlOf(kind === "list" ? yield* listSeed(id) : yield* (yield* Resources).exportSeed(kind, id))
        }),
      ),
  }),
  monitorSeedYaml: t.string({
    description: "A monitor that is not stored, as a seed in YAML. Its selector and expressions are not checked.",
    args: { input: t.arg({ type: MonitorInput, description: "The monitor's complete definition." }) },
    resolve: (_, { input }, context) =>
      run(
        context,
        toDefinition(context, "monitor", input).pipe(
          Effect.flatMap((monitor) => Effect.fromResult(draftSeed(monitor))),
          Effect.flatMap(yamlOf),
        ),
      ),
  }),
}))

const ValueCountsType = builder.objectRef<ValueCounts>("ValueCounts").implement({
  description: "How the members of a list change.",
  fields: (t) => ({
    added: t.exposeInt("added", { description: "New members." }),
    removed: t.exposeInt("removed", { description: "Members that are removed." }),
    adopted: t.exposeInt("adopted", { description: "Members from the API that the file can remove from now on." }),
  }),
})

const SeedActionType = builder.enumType("SeedAction", {
  description: "What applying seeds does to a resource.",
  values: {
    CREATE: { description: "It is not stored yet." },
    CHANGE: { description: "It differs from its seed." },
    DELETE: { description: "It is pruned." },
  },
})

const DifferenceType = builder.objectRef<Difference>("SeedDifference").implement({
  description: "The old and the new value of a key, as short text for people. Secrets are masked.",
  fields: (t) => ({
    key: t.exposeString("key", { description: "Such as `predicate` or `config.url`." }),
    before: t.exposeString("before", { nullable: true, description: "Null if the key was not set." }),
    after: t.exposeString("after", { nullable: true, description: "Null if the key is no longer set." }),
  }),
})

const SeedChangeType = builder.objectRef<SeedChange>("SeedChange").implement({
  description: "What happens to one resource.",
  fields: (t) => ({
    kind: t.expose("kind", { type: ResourceKindType, description: "The resource's kind." }),
    resource: t.exposeID("id", { description: "The resource's id." }),
    action: t.expose("action", { type: SeedActionType, description: "What happens to it." }),
    keys: t.exposeStringList("keys", { description: "The keys that change, such as `config.url`." }),
    differences: t.expose("differences", {
      type: [DifferenceType],
      description: "The old and new values. A key is missing here if only its secret changes.",
    }),
    values: t.expose("values", { type: ValueCountsType, nullable: true, description: "Null unless it is a list." }),
  }),
})

const SeedPlanType = builder.objectRef<SeedPlan>("SeedPlan").implement({
  description: "The difference between seed files and the stored resources.",
  fields: (t) => ({
    fingerprint: t.exposeID("id", { description: "Equal for the same changes to the same revisions; see `ifPlan`." }),
    changes: t.expose("changes", { type: [SeedChangeType], description: "Deletions come last." }),
    unchanged: t.exposeInt("unchanged", { description: "How many resources are as their seeds define them." }),
    warnings: t.exposeStringList("warnings", {
      description: "Probable mistakes, the sinks that monitors lose, and what pruning keeps.",
    }),
  }),
})

const SeedFileInput = builder.inputType("SeedFileInput", {
  description: "A file of a seeds directory.",
  fields: (t) => ({
    kind: t.field({ type: ResourceKindType, description: "What it defines." }),
    path: t.string({ description: "Such as `monitors/whales.yaml`. Its extension decides how it is parsed." }),
    text: t.string({ description: "Its content." }),
  }),
})

const abisOf = (abis: unknown): Readonly<Record<string, AbiFile>> => {
  if (!Predicate.isObject(abis)) throw invalid([{ path: "abis", message: "expected an object of ABIs by path" }])
  return Object.fromEntries(Object.entries(abis).map(([path, abi]) => [path, { abi }]))
}

mutation("applySeeds", {
  scope: "admin",
  type: SeedPlanType,
  description:
    "Makes the resources equal to seed files, in one transaction. Values that the API added to lists stay. " +
    "With the header `blockwatcher-upload`, the request may have 100 MiB.",
  args: {
    files: arg({ type: [SeedFileInput], description: "All files of the directory." }),
    abis: arg({
      type: "JSON",
      required: false,
      description: "The ABIs that monitors and watches name as files, by path.",
    }),
    prune: arg.boolean({ required: false, description: "Deletes the resources that the files lack, except lists." }),
    pruneLists: arg.boolean({ required: false, description: "Deletes the lists that the files lack." }),
    dryRun: arg.boolean({ required: false, description: "Returns the plan or its refusal, and stores nothing." }),
    ifPlan: arg.id({ required: false, description: "CONFLICT unless the plan has this `fingerprint`." }),
  },
  resolve: ({ files, abis, prune, pruneLists, dryRun, ifPlan }) => {
    const named = abisOf(abis ?? {})
    return Resources.use((resources) =>
      resources.applySeeds(
        files.map((file) => ({ ...file, abis: named })),
        defined({ prune, pruneLists, dryRun, ifPlan }),
      ),
    )
  },
})
