/** Where GraphiQL's page keeps its token in `localStorage`. Its setting "Clear storage" removes the keys with this prefix. */
export const GRAPHIQL_TOKEN_KEY = "graphiql:authorization"
