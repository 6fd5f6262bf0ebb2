import { graphql, type ResultOf } from "../../api/graphql.ts"

export const ListedMatch = graphql(`
  fragment ListedMatch on Match {
    id
    monitor
    network
    time
    retracted
    routine
    message(retraction: false) {
      title
      severity
      status
      lapsed
      text
    }
  }
`)

export type ListedMatch = ResultOf<typeof ListedMatch>

export const MATCH_PAGE = graphql(
  `
    query MatchPage($network: ID, $monitor: ID, $severity: [Severity!], $last: Int!, $before: String) {
      matches(
        network: $network
        monitor: $monitor
        severity: $severity
        last: $last
        before: $before
        includeRetracted: true
      ) {
        edges {
          cursor
          node {
            ...ListedMatch
          }
        }
        pageInfo {
          endCursor
          hasPreviousPage
        }
      }
    }
  `,
  [ListedMatch],
)

/** Tells whether more than `first` matches follow a position. It reads no message, so a busy server still answers. */
export const MATCH_BACKLOG = graphql(`
  query MatchBacklog($network: ID, $monitor: ID, $severity: [Severity!], $first: Int!, $after: String) {
    matches(
      network: $network
      monitor: $monitor
      severity: $severity
      first: $first
      after: $after
      includeRetracted: true
    ) {
      pageInfo {
        hasNextPage
      }
    }
  }
`)

export const MATCH_FEED = graphql(
  `
    subscription MatchFeed($network: ID, $monitor: ID, $severity: [Severity!], $after: String) {
      feed(network: $network, monitor: $monitor, severity: $severity, after: $after, checkpoints: false) {
        __typename
        position
        ... on MatchEmitted {
          match {
            ...ListedMatch
          }
        }
        ... on MatchRetracted {
          matchId
        }
      }
    }
  `,
  [ListedMatch],
)
