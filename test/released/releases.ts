import { join } from "node:path"

/** The released commits, oldest first. */
export const RELEASES = ["7fd116e", "b9a265b", "c8cbbf5", "c7e196f", "db2deb18", "2a89d0ca"] as const

export type Release = (typeof RELEASES)[number]

/** Whether a release has what `first` introduced. */
export const isSince = (release: Release, first: Release): boolean =>
  RELEASES.indexOf(release) >= RELEASES.indexOf(first)

/** The path of a file or folder in the recording of a release. */
export const recorded = (release: Release, path = ""): string => join(import.meta.dirname, "recorded", release, path)
