import { builder } from "../builder.ts"

/** The description of a connection's `nodes`. */
export const NODES = "The `node` of each of `edges`, in the same order."

export const nodesOf = <Node>(edges: ReadonlyArray<{ readonly node: Node }>): ReadonlyArray<Node> =>
  edges.map(({ node }) => node)

interface PageInfoShape {
  readonly hasNextPage: boolean
  readonly hasPreviousPage?: boolean
  readonly startCursor: string | null
  readonly endCursor: string | null
}

export const PageInfoType = builder.objectRef<PageInfoShape>("PageInfo").implement({
  description: "Where a page starts and ends.",
  fields: (t) => ({
    hasNextPage: t.exposeBoolean("hasNextPage", { description: "Whether more items follow." }),
    hasPreviousPage: t.boolean({
      description: "Whether items come before a page that was read with `last`. Otherwise false, as Relay allows.",
      resolve: ({ hasPreviousPage = false }) => hasPreviousPage,
    }),
    startCursor: t.exposeString("startCursor", {
      nullable: true,
      description: "The cursor of the first item. Null if the page is empty.",
    }),
    endCursor: t.exposeString("endCursor", {
      nullable: true,
      description: "Pass it as `after` to continue after this page.",
    }),
  }),
})
