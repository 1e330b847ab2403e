"""The guards. They import no driver, and recognise each one by its loaded classes."""
