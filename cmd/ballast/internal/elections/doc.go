// Package elections lists what `ballast elect` would do, for its confirmation. Package apply elects.
package elections
