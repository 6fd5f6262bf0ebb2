// Prints what the parts of the server answer that rely on the internals or the messages of graphql-js.
import { buildSchema, parse, version } from "graphql"
import { projectionOf } from "../../server/graphql/projection.ts"
import { graphql, graphqlData } from "../support/graphql.ts"
import { serveFake } from "./serve-fake.ts"

const { url, close } = await serveFake()
const errorOf = async (query: string, variables = {}) => (await graphql(url, query, variables)).errors[0]

const page = "matches(first: 500) { edges { node { id event message { text } deliveries { sink } } } }"
const pages = Array.from({ length: 14 }, (_, i) => `page${i}: ${page}`)

const project = projectionOf({
  schema: buildSchema("type Query { name: ID, rest: ID } type Subscription { item: Query }"),
  document: parse(
    "subscription ($no: Boolean! = true) { item { ...F } } fragment F on Query { name rest @skip(if: $no) }",
  ),
})

const answers = {
  version,
  ordinary: await graphqlData(url, "{ networks { ... on Network { id } } }"),
  costly: (await errorOf(`{ ${pages.join(" ")} }`))?.extensions?.code,
  hidden: (await errorOf("query ($first: Int!) { matches(first: $first) { __typename } }", { first: "key" }))?.message,
  projected: project({ item: { name: "a", rest: "b" } }),
}
console.log(JSON.stringify(answers))
await close()
