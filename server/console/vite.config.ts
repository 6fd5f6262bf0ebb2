import type { UserConfig } from "vite"

export default {
  root: `${import.meta.dirname}/app`,
  // Relative, so that the page works under any path prefix.
  base: "./",
  logLevel: "warn",
  build: {
    // The CSP allows no data: URLs.
    assetsInlineLimit: 0,
    emptyOutDir: true,
    modulePreload: { polyfill: false },
    rolldownOptions: {
      // "use client" means nothing without server rendering.
      onLog: (level, log, report) => log.code === "MODULE_LEVEL_DIRECTIVE" || report(level, log),
    },
  },
} satisfies UserConfig
