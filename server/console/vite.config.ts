import { readFileSync } from "node:fs"
import { defineConfig, type Plugin } from "vite"
import { SESSION_SCRIPT } from "../http/browser-session.ts"

const FONT_LICENSE = new URL(import.meta.resolve("@fontsource-variable/inter/LICENSE"))

/** Adds the font's licence to the build, because Vite lists only those of bundled code. */
const fontLicense: Plugin = {
  name: "font-license",
  generateBundle() {
    this.emitFile({ type: "asset", fileName: "font-license.txt", source: readFileSync(FONT_LICENSE) })
  },
}

const sessionScript: Plugin = {
  name: "session-script",
  transformIndexHtml: (page) => page.replace("SESSION_SCRIPT", () => SESSION_SCRIPT),
}

export default defineConfig({
  root: `${import.meta.dirname}/app`,
  // Relative, so that the page works under any path prefix.
  base: "./",
  logLevel: "warn",
  plugins: [fontLicense, sessionScript],
  build: {
    // The CSP allows no data: URLs.
    assetsInlineLimit: 0,
    // A test limits what the first view loads.
    chunkSizeWarningLimit: Infinity,
    emptyOutDir: true,
    license: { fileName: "licenses.md" },
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
    rolldownOptions: {
      // "use client" means nothing without server rendering.
      onLog: (level, log, report) => log.code === "MODULE_LEVEL_DIRECTIVE" || report(level, log),
    },
  },
})
