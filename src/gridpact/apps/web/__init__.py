"""The web app and the HTTP API, served from the folder of a community, validator or simulation.

Each audience has a folder, such as `office`, `member` or `market`. The modules directly in this
package handle what all pages need, such as signing in, roles and forms.
"""
