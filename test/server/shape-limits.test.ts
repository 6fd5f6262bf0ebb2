import { afterAll, assert, beforeAll, describe, it, onTestFinished } from "vitest"
import { graphql, graphqlData, webSocketClient } from "../support/graphql.ts"
import { serveFake } from "./serve-fake.ts"

let server: Awaited<ReturnType<typeof serveFake>>
beforeAll(async () => {
  server = await serveFake()
})
afterAll(() => server.close())

const times = (count: number, write: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => write(i)).join(" ")

const SKIP = "@skip(if: false)"
const aliases = (count: number) => times(count, (i) => `a${i}: id`)
const directives = (count: number) => times(count, () => `id ${SKIP}`)

/** A selection of a network with this many levels of fields. */
const levels = (count: number): string => {
  const fields = times(count - 1, (i) => (i % 2 === 0 ? "monitors {" : "network {"))
  return `${fields} id ${"}".repeat(count - 1)}`
}

/** Asserts that HTTP and WebSocket refuse an operation with one error, which names the limit. */
const assertRefused = async (query: string, limit: string) => {
  const client = webSocketClient(server.url)
  onTestFinished(() => client.dispose())
  const overWebSocket = client.iterate({ query }).next()
  for (const errors of [await overWebSocket.catch((refusal) => refusal), (await graphql(server.url, query)).errors]) {
    assert.lengthOf(errors, 1)
    assert.strictEqual(errors[0].extensions.code, "TOO_COMPLEX")
    assert.include(errors[0].message, `more than ${limit}`)
  }
}

const CASES: ReadonlyArray<readonly [limit: number, of: string, where: string, write: (count: number) => string]> = [
  [10, "levels", "in the operation", (count) => `{ networks { ${levels(count - 1)} } }`],
  [10, "levels", "in an inline fragment", (count) => `{ networks { ... on Network { ${levels(count - 1)} } } }`],
  [
    10,
    "levels",
    "where a fragment is spread again further down",
    (count) => `{ networks { ...F monitors { network { ...F } } } } fragment F on Network { ${levels(count - 3)} }`,
  ],
  [10, "levels", "beside introspection", (count) => `{ __schema { description } networks { ${levels(count - 1)} } }`],
  [30, "aliases", "in the operation", (count) => `{ networks { ${aliases(count)} } }`],
  [30, "aliases", "besides those of __typename", (count) => `{ networks { type: __typename ${aliases(count)} } }`],
  [30, "aliases", "in introspection", (count) => `{ __schema { ${times(count, (i) => `a${i}: description`)} } }`],
  [
    30,
    "aliases",
    "for each spread of a fragment",
    (count) => `{ networks { ...F ...F ${aliases(count - 20)} } } fragment F on Network { ${aliases(10)} }`,
  ],
  [50, "directives", "on fields", (count) => `{ networks { ${directives(count)} } }`],
  [
    50,
    "directives",
    "on and in fragments",
    (count) => `{ networks { ...F ${SKIP} ...F ${SKIP} ... ${SKIP} { ${directives(count - 23)} } } }
      fragment F on Network { ${directives(10)} }`,
  ],
]

describe("the shape of an operation", () => {
  it.each(CASES)("may have %i %s %s, and no more", async (limit, of, _where, write) => {
    await graphqlData(server.url, write(limit))
    await assertRefused(write(limit + 1), `${limit} ${of}`)
  })

  it("is limited for each operation of a document by itself", async () => {
    const send = async (count: number) => {
      const query = `query A { networks { ${aliases(30)} } } query B { networks { ${aliases(count)} } }`
      const body = JSON.stringify({ query, operationName: "B" })
      const response = await fetch(server.url, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body,
      })
      return response.json()
    }
    assert.hasAllKeys(await send(30), ["data"])
    assert.nestedPropertyVal(await send(31), "errors[0].extensions.code", "TOO_COMPLEX")
  })

  it("is measured without writing out fragments that double each other 300 times", async () => {
    const doubling = times(300, (i) => `fragment F${i} on Network { ...F${i + 1} ...F${i + 1} }`)
    await assertRefused(`{ networks { ...F0 } } ${doubling} fragment F300 on Network { a: id }`, "30 aliases")
  })

  it("is measured if all fragments spread each other, which does not offset what they select", async () => {
    const cycles = times(40, (i) => `fragment F${i} on Network { ${times(40, (j) => `...F${j}`)} }`)
    await assertRefused(`{ networks { ...F0 ${aliases(31)} } } ${cycles}`, "30 aliases")
    const { errors } = await graphql(
      server.url,
      `
        {
          networks {
            ...F0
          }
        }
        ${cycles}
      `,
    )
    assert.strictEqual(errors[0]?.extensions?.code, "GRAPHQL_VALIDATION_FAILED")
  })
})
