// feed.ts
import { setTimeout } from "node:timers/promises"
import { createClient } from "graphql-ws"

const token = process.env["BLOCKWATCHER_API_TOKEN"]
const client = createClient({
  url: "ws://127.0.0.1:4000/graphql",
  connectionParams: token === undefined ? {} : { authorization: `Bearer ${token}` },
  // The library would retry with the first `after`.
  retryAttempts: 0,
})

const query = `subscription ($after: String) {
  feed(network: "devnet", after: $after) {
    __typename
    position
    ... on MatchEmitted { match { id monitor } }
    ... on MatchRetracted { matchId }
  }
}`
type Result = { feed: { __typename: string; position: string } }

let after = "0"
while (true) {
  try {
    for await (const { data, errors } of client.iterate<Result>({ query, variables: { after } })) {
      if (!data) throw errors
      if (data.feed.__typename.startsWith("Match")) console.log(data.feed)
      after = data.feed.position
    }
  } catch (error) {
    // GraphQL errors come as a list, and only two of their codes are temporary.
    if (Array.isArray(error) && !["UNAVAILABLE", "STORAGE_UNAVAILABLE"].includes(error[0].extensions?.code)) throw error
    console.error("The server is unreachable, or refuses the token. Trying again.")
  }
  await setTimeout(1000)
}
