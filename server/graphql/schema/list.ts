import { Effect } from "effect"
import { Refused } from "../../../core/definitions/for-server.ts"
import type { ListDefinition } from "../../../core/model/for-server.ts"
import { type ListSummary, Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { refuseUnset } from "../definition.ts"
import { toGraphQLError } from "../errors.ts"
import { type InputFields, MAX_LIST_PAGE } from "../input.ts"
import { unsetPathsOf } from "../missing-variables.ts"
import { arg, mutation } from "../mutation.ts"

const PAGE = 1000

const refuse = (path: string, message: string) =>
  toGraphQLError(new Refused({ resource: "the page", problems: [{ path, message }] }))

export const ListType = builder.objectRef<ListSummary>("List").implement({
  description: "A set of values that monitors share. Hex is case-insensitive.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "Its user-defined name." }),
    count: t.exposeInt("count", { description: "How many members it has." }),
    revision: t.exposeString("revision", { description: "Changes whenever the list does; see `ifRevision`." }),
    warning: t.string({
      nullable: true,
      description:
        "Only in the result of a mutation: which waiting payments a removed token loses, and how to get them.",
      resolve: (list) => list.warning ?? null,
    }),
    contains: t.boolean({
      description: "Whether a value is a member.",
      args: { value: t.arg.string({ description: "The value to look for." }) },
      resolve: (list, { value }) => list.contains(value),
    }),
    values: t.stringList({
      description: "A page of the members, in the order in which they were first added. Hex is in lower case.",
      args: {
        first: t.arg.int({ required: false, defaultValue: PAGE, description: "The page size, at most 10,000." }),
        after: t.arg.string({ required: false, description: "The last value of the previous page." }),
      },
      resolve: (list, args) => {
        const first = args.first ?? PAGE
        if (first < 1 || first > MAX_LIST_PAGE) throw refuse("first", `expected 1 to ${MAX_LIST_PAGE}`)
        const page = list.values({ first, ...(args.after == null ? {} : { after: args.after }) })
        if (page === null) throw refuse("after", "expected the last value of the previous page")
        return page
      },
    }),
  }),
})

builder.queryFields((t) => ({
  lists: t.field({
    type: [ListType],
    description: "All lists.",
    resolve: (_, __, { views }) => views.use("lists", (lists) => [...lists.values()]),
  }),
  list: t.field({
    type: ListType,
    nullable: true,
    description: "One list, or null if it does not exist.",
    args: { id: t.arg.id({ description: "The list's id." }) },
    resolve: (_, { id }, { views }) => views.use("lists", (lists) => lists.get(id)),
  }),
}))

const ListInput = builder.inputType("ListInput", {
  description: "A list with all its members.",
  fields: (t) =>
    ({
      id: t.id({ description: "1 to 128 letters, digits, '-', '_' or '.', starting with a letter or digit." }),
      values: t.stringList({ description: "Its members." }),
      ifRevision: t.string({
        required: false,
        description: 'CONFLICT unless the stored list has this revision. With "", it only creates.',
      }),
    }) satisfies InputFields<ListDefinition & { ifRevision: string }>,
})

mutation("putList", {
  scope: "operate",
  type: ListType,
  description:
    "Creates a list, or replaces everything in it; `changeList` adds and removes single values. INVALID if a value does not fit a monitor that uses it.",
  args: { input: arg({ type: ListInput, description: "The list with all its members." }) },
  addsTo: ({ input }) => [input.id],
  resolve: ({ input }) => {
    const { id, values, ifRevision } = input
    return Effect.andThen(
      refuseUnset(`list "${id}"`, unsetPathsOf(input)),
      Resources.use((resources) => resources.putList({ id, values }, ifRevision == null ? {} : { ifRevision })),
    )
  },
})

mutation("changeList", {
  scope: "operate",
  type: ListType,
  description:
    "Adds and removes values, for all blocks that are not stored yet. A payment monitor's removed recipients and senders " +
    "keep the blocks that are already mined. Their later payments are set aside, and so are those in doubt. " +
    "It is safe to repeat.",
  args: {
    id: arg.id({ description: "The list's id." }),
    add: arg.stringList({ required: false, description: "The values to add." }),
    remove: arg.stringList({ required: false, description: "The values to remove." }),
    since: arg({
      type: "DateTime",
      required: false,
      description: "The added values also count for blocks from this time on, whose matches are delivered late.",
    }),
    afterHead: arg.boolean({
      required: false,
      description:
        "With true, the whole change counts only after each network's current head, for every monitor. CONFLICT if a head " +
        "cannot be read. With false, it counts in all unread blocks, also for a payment monitor's recipients and senders. " +
        "With either, a removal sets no payment aside.",
    }),
    moveTo: arg.id({
      required: false,
      description: "A list that the removed values join in the same block.",
    }),
  },
  addsTo: ({ id, add, moveTo }) => [...(add?.length ? [id] : []), ...(moveTo == null ? [] : [moveTo])],
  resolve: ({ id, add, remove, since, afterHead, moveTo }) =>
    Resources.use((resources) =>
      resources.changeList(id, {
        add: add ?? [],
        remove: remove ?? [],
        since: since ?? undefined,
        afterHead: afterHead ?? undefined,
        moveTo: moveTo ?? undefined,
      }),
    ),
})

mutation("deleteList", {
  scope: "admin",
  type: "Boolean",
  description: "Deletes a list. CONFLICT while a monitor uses it.",
  args: { id: arg.id({ description: "The list's id." }) },
  resolve: ({ id }) => Resources.use((resources) => resources.deleteList(id)).pipe(Effect.as(true)),
})
